package bench

import (
	"context"
	"time"

	"github.com/peercache/peercache/bench/internal/hang"
	"github.com/peercache/peercache/bench/internal/loopback"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/report"
)

// A process with a network of its own starts the idle cluster. Its children share that network, so
// nothing else is counted.
const (
	idleRole = "idle"
	doIdle   = "idle" // idleQuestion: the figures by name
)

type idleQuestion struct {
	Nodes int           `json:"nodes"`
	For   time.Duration `json:"for"`
}

// idleRounds returns the medians of what a node uses in a second. It returns no figures if the system
// refuses the network.
func (r *Run) idleRounds(ctx context.Context, kase string, q idleQuestion) (map[string]float64, error) {
	c, err := r.Group.Start(idleRole, proc.Options{Name: "idle cluster", OwnNetwork: true})
	if err != nil {
		r.Note("idle clusters are left out, because a network of their own is refused: %v", err)
		return nil, nil
	}
	defer c.Stop()
	rounds := make(map[string][]float64)
	for round := range r.Rounds {
		r.Log("%s, round %d of %d", kase, round+1, r.Rounds)
		var figures map[string]float64
		if err := ask(ctx, c, doIdle, q, &figures, prepareFor); err != nil {
			return nil, err
		}
		for name, value := range figures {
			rounds[name] = append(rounds[name], value)
		}
	}
	medians := make(map[string]float64)
	for name, values := range rounds {
		medians[name] = report.Median(values)
	}
	return medians, nil
}

func newIdle() (map[string]proc.Handler, func()) {
	return map[string]proc.Handler{doIdle: proc.Handle(measureIdle)}, nil
}

func measureIdle(q idleQuestion) (map[string]float64, error) {
	if err := loopback.Up(); err != nil {
		return nil, err
	}
	ctx := context.Background() // each question has a time limit
	var g proc.Group
	defer g.Stop()
	rs, err := startReplicas(ctx, &g, hang.Open{Replicas: q.Nodes, For: time.Second})
	if err != nil {
		return nil, err
	}
	time.Sleep(time.Until(rs.usual))
	before, err := rs.used(ctx)
	if err != nil {
		return nil, err
	}
	time.Sleep(q.For)
	after, err := rs.used(ctx)
	if err != nil {
		return nil, err
	}
	nodeSeconds := float64(q.Nodes) * after.at.Sub(before.at).Seconds()
	return map[string]float64{
		"node_cpu_us_per_s":  micros(after.cpu-before.cpu) / nodeSeconds,
		"node_bytes_per_s":   float64(after.sent.Bytes-before.sent.Bytes) / nodeSeconds,
		"node_packets_per_s": float64(after.sent.Packets-before.sent.Packets) / nodeSeconds,
	}, nil
}

// clusterUse is what all replicas have used until a moment.
type clusterUse struct {
	at   time.Time
	cpu  time.Duration
	sent loopback.Traffic
}

func (rs *replicas) used(ctx context.Context) (u clusterUse, err error) {
	for _, c := range rs.all {
		var cpu time.Duration
		if err := ask(ctx, c, hang.DoUsed, nil, &cpu, time.Minute); err != nil {
			return u, err
		}
		u.cpu += cpu
	}
	u.at = time.Now()
	u.sent, err = loopback.Sent()
	return u, err
}
