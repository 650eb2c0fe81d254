package bench

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/peercache/peercache/bench/internal/features"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

// The figures of a feature, besides cpuFigure. They come from the last round, because reading them takes long.
const (
	allocsFigure  = "allocs_per_call"
	betweenFigure = "bytes_between_nodes"
)

// featureSite is the processes that all features share.
type featureSite struct {
	replicas []*proc.Child
	peers    []string        // where the replicas' nodes listen for each other
	redis    *product.Server // one process
	programs *product.Server // three of cmd/peercache, for HTTP
}

// allFeatures measures each feature at its usual size and at ten times that.
func allFeatures(ctx context.Context, r *Run) error {
	dir, err := os.MkdirTemp("", "peercache-node")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	path := r.Node
	if path == "" {
		if path, err = product.BuildNode(ctx, dir); err != nil {
			return err
		}
	}
	var s featureSite
	if s.redis, err = product.StartRedis(ctx, 1); err != nil {
		return err
	}
	defer s.redis.Stop()
	secret, secretFile := testsecret.New(), dir+"/secret"
	if err := os.WriteFile(secretFile, []byte(secret), 0o600); err != nil {
		return err
	}
	if s.programs, err = product.StartNodes(path, features.Replicas, "-secret-file", secretFile); err != nil {
		return err
	}
	defer s.programs.Stop()
	if err := s.startReplicas(ctx, r, secret); err != nil {
		return err
	}
	for i, f := range features.All {
		for _, size := range []int{f.Size, 10 * f.Size} {
			if !r.wantedCase(featureCase(f, size)) {
				continue
			}
			if err := s.compareWays(ctx, r, features.Choice{Feature: i, Size: size, Seed: r.Seed}); err != nil {
				return fmt.Errorf("%s: %w", featureCase(f, size), err)
			}
		}
	}
	return nil
}

func featureCase(f features.Feature, size int) string {
	return fmt.Sprintf("%s: %d %s", f.Name, size, f.Unit)
}

// startReplicas returns when both clusters are in their usual state. For TCP, each replica calls the next one's node.
func (s *featureSite) startReplicas(ctx context.Context, r *Run, secret string) error {
	start := features.Start{Secret: secret}
	var listeners []string
	for start.Index = range features.Replicas {
		c, err := r.Group.Start(features.Role, proc.Options{Name: fmt.Sprint("replica ", start.Index)})
		if err != nil {
			return err
		}
		var at features.Addresses
		if err := ask(ctx, c, features.DoStart, start, &at, openFor); err != nil {
			return err
		}
		s.replicas, s.peers = append(s.replicas, c), append(s.peers, at.Peer)
		start.Join, listeners = append(start.Join, at.Gossip), append(listeners, at.Listener)
	}
	err := together(s.replicas, func(i int, c *proc.Child) error {
		to := features.Servers{Redis: s.redis.Addr, Listener: listeners[(i+1)%len(listeners)], HTTP: s.programs.HTTP[i]}
		return ask(ctx, c, features.DoConnect, to, nil, openFor)
	})
	if err == nil {
		err = s.programs.Has(ctx, 0)
	}
	if err != nil {
		return err
	}
	return sleepUntil(ctx, leasesEnd())
}

func (s *featureSite) askAll(ctx context.Context, do string, with any) error {
	return together(s.replicas, func(_ int, c *proc.Child) error { return ask(ctx, c, do, with, nil, openFor) })
}

// compareWays lets the ways of one feature take turns. A way that fails is out.
func (s *featureSite) compareWays(ctx context.Context, r *Run, choice features.Choice) error {
	if err := s.askAll(ctx, features.DoChoose, choice); err != nil {
		return err
	}
	f := features.All[choice.Feature]
	var rows []*report.Row
	for _, way := range features.Ways {
		if f.Has(way) && r.wanted(string(way)) {
			rows = append(rows, &report.Row{Product: string(way), Case: featureCase(f, choice.Size)})
		}
	}
	eachWay := func(do func(*report.Row, features.Turn) error) {
		rows = slices.DeleteFunc(rows, func(row *report.Row) bool {
			err := do(row, features.Turn{Way: features.Way(row.Product), For: r.Time * time.Duration(max(f.Turns, 1))})
			if err != nil {
				r.Fail(productAndCase(*row), err)
			}
			return err != nil
		})
	}
	eachWay(func(_ *report.Row, warmUp features.Turn) error {
		if err := s.askAll(ctx, features.DoFill, warmUp.Way); err != nil {
			return err
		}
		warmUp.For /= 2
		return s.askAll(ctx, features.DoWarm, warmUp)
	})
	for round := range r.Rounds {
		eachWay(func(row *report.Row, t features.Turn) error {
			if round < r.Rounds-1 {
				_, err := s.timeTurn(ctx, row, t)
				return err
			}
			return s.countTurn(ctx, row, t)
		})
	}
	for _, row := range rows {
		r.Add(*row)
	}
	return ask(ctx, s.replicas[0], features.DoEmpty, nil, nil, openFor)
}

// timeTurn records the CPU time of all processes that the way needs, and the allocations of the replicas.
func (s *featureSite) timeTurn(ctx context.Context, row *report.Row, t features.Turn) (calls float64, err error) {
	before, err := s.usage(ctx, t.Way)
	if err != nil {
		return 0, err
	}
	counts := make([]float64, len(s.replicas))
	err = together(s.replicas, func(i int, c *proc.Child) error { return ask(ctx, c, features.DoRun, t, &counts[i], t.For+openFor) })
	if err != nil {
		return 0, err
	}
	after, err := s.usage(ctx, t.Way)
	for _, n := range counts {
		calls += n
	}
	row.Rounds++
	row.Record(cpuFigure, micros(after.CPU-before.CPU)/calls)
	row.Set(allocsFigure, float64(after.Allocs-before.Allocs)/calls)
	return calls, err
}

// countTurn is timeTurn, and adds the bytes between the nodes, and the allocations of cmd/peercache.
func (s *featureSite) countTurn(ctx context.Context, row *report.Row, t features.Turn) error {
	if t.Way == features.Redis {
		_, err := s.timeTurn(ctx, row, t)
		return err
	}
	var readings [3]struct { // the first two show what a reading itself allocates
		traffic product.Traffic
		allocs  float64
	}
	var calls float64
	for i := range readings {
		var err error
		if i == 2 {
			calls, err = s.timeTurn(ctx, row, t)
		}
		peers := s.peers
		if err == nil && t.Way == features.HTTP {
			peers = s.programs.Peers
			readings[i].allocs, err = s.programs.Allocations(ctx)
		}
		if err == nil && i > 0 {
			readings[i].traffic, err = product.TrafficAt(ctx, peers)
		}
		if err != nil {
			return err
		}
	}
	allocs := (readings[2].allocs - readings[1].allocs) - (readings[1].allocs - readings[0].allocs)
	row.Set(allocsFigure, row.Figures[allocsFigure]+max(allocs, 0)/calls)
	row.Set(betweenFigure, readings[2].traffic.Since(readings[1].traffic)/calls)
	return nil
}

func (s *featureSite) usage(ctx context.Context, way features.Way) (sum product.Usage, err error) {
	switch way {
	case features.Redis:
		sum, err = s.redis.Usage()
	case features.HTTP:
		sum, err = s.programs.Usage()
	}
	for _, c := range s.replicas {
		var u product.Usage
		if err == nil {
			err = ask(ctx, c, features.DoUsage, nil, &u, openFor)
		}
		sum.CPU, sum.Allocs = sum.CPU+u.CPU, sum.Allocs+u.Allocs
	}
	return sum, err
}
