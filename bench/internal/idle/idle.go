// Package idle is a replica that has opened a local cache, and gets no requests.
package idle

import (
	"context"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/dashboard"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/metrics"
)

// Role is the name of what a replica's process does.
const Role = "idle replica"

// The questions that a replica answers, in their order.
const (
	DoOpen = "open" // Open: its gossip address
	DoMeet = "meet" // the number of replicas: nothing
	DoUsed = "used" // Used
)

// Open says which replica to start.
type Open struct {
	Name   string   `json:"name"`
	Secret string   `json:"secret"`
	Join   []string `json:"join"`
	// Watched attaches the dashboard and the metrics. Nobody reads them.
	Watched bool `json:"watched"`
	// Ahead is added to its wall clock.
	Ahead time.Duration `json:"ahead"`
}

// Used is what a process has used so far.
type Used struct {
	CPU time.Duration `json:"cpu"`
	// Wakes counts how often one of its threads went to sleep, which the kernel calls a voluntary context switch.
	Wakes int64 `json:"wakes"`
}

type replica struct {
	ctx   context.Context
	node  *cluster.Node
	cache *local.Cache[int, int]
}

// New is the process's proc.Role.
func New() (map[string]proc.Handler, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	r := &replica{ctx: ctx}
	end := func() {
		cancel()
		if r.node != nil {
			_ = r.node.Close()
		}
	}
	return map[string]proc.Handler{DoOpen: proc.Handle(r.open), DoMeet: proc.Handle(r.meet), DoUsed: proc.Handle(used)}, end
}

func (r *replica) open(o Open) (_ string, err error) {
	cfg := cluster.Config{Name: o.Name, Secret: o.Secret, Join: o.Join}
	node.Behind(&cfg).Wall = func() time.Time { return time.Now().Add(o.Ahead) }
	r.node, err = cluster.Start(r.ctx, cfg)
	if err != nil {
		return "", err
	}
	load := func(_ context.Context, key int) (int, error) { return key, nil }
	r.cache, err = local.New(r.node, "numbers", local.Options[int, int]{Load: load})
	if err != nil {
		return "", err
	}
	if o.Watched {
		dashboard.New(r.node, dashboard.Options{})
		err = prometheus.Register(metrics.NewCollector(r.node))
	}
	return r.node.GossipAddr(), err
}

// meet waits for the other replicas, and then puts the cache to use.
func (r *replica) meet(replicas int) (any, error) {
	if replicas > 1 {
		if err := product.BackedUp(r.ctx, r.node, replicas); err != nil {
			return nil, err
		}
	}
	return r.cache.Get(r.ctx, 1)
}

func used(struct{}) (Used, error) {
	var u syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return Used{CPU: time.Duration(u.Utime.Nano() + u.Stime.Nano()), Wakes: int64(u.Nvcsw)}, err
}
