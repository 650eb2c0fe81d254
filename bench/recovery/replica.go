package main

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/peercache/peercache/bench/internal/latency"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

const entries = 50 // of each replica, in each of its two caches

type settings struct {
	Name, Bind, Secret string
	Join               []string
	Failover           time.Duration
}

// status counts from the start of a replica.
type status struct {
	Whole       bool // it has all members, and its slots have their backups
	CPU         time.Duration
	Failed      int
	LastFailure time.Time
	Sent        map[string]uint64 // messages and requests, by kind

	// These are of the last return.
	CPUAtReturn time.Duration
	Writes      latency.Sparse
	TimesWrites bool // Writes is not complete yet

	at time.Time
}

type replica struct {
	members   int
	node      *cluster.Node
	aftermath atomic.Pointer[aftermath]

	mu          sync.Mutex // guards what follows
	failed      int
	lastFailure time.Time
}

func serveReplica() (map[string]proc.Handler, func()) {
	r := new(replica)
	r.aftermath.Store(new(aftermath))
	return map[string]proc.Handler{
		"start": proc.Handle(r.start), "serve": proc.Handle(r.serve), "expect": proc.Handle(r.expect), "status": proc.Handle(r.status),
	}, nil
}

// start returns when the cluster is whole. The parent limits that time.
func (r *replica) start(s settings) (_ any, err error) {
	r.members = len(s.Join)
	r.node, err = cluster.Start(context.Background(), cluster.Config{
		Name: s.Name, Bind: s.Bind, Join: s.Join, Secret: s.Secret, Failover: s.Failover, Logger: slog.New(slog.DiscardHandler),
	})
	for err == nil && !r.isWhole(r.node.Stats()) {
		time.Sleep(pollEvery / 4)
	}
	return nil, err
}

func (r *replica) isWhole(s cluster.Stats) bool {
	return s.Members == r.members && s.SlotsBackedUp == s.SlotsOwned && !s.InMinority
}

// serve fills a shared cache, and begins to read and write it and a local one.
func (r *replica) serve(any) (any, error) {
	shared, err := cluster.NewCache(r.node, "shared", cluster.Options[int]{})
	if err != nil {
		return nil, err
	}
	rows, err := local.New(r.node, "rows", local.Options[int, int]{Load: func(_ context.Context, id int) (int, error) { return id, nil }})
	if err != nil {
		return nil, err
	}
	ctx := context.Background()
	prefix := rand.Uint64()
	write := func(id int) error { return shared.Set(ctx, fmt.Sprint(prefix, id), id) }
	for id := range entries {
		r.count(write(id))
	}
	go r.callEvery(time.Second/2, func(id int) error {
		return r.aftermath.Load().timeWrite(func() error { return write(id) })
	})
	go r.callEvery(4*time.Second, func(id int) error { return rows.Delete(ctx, id) })
	go r.callEvery(time.Second/10, func(id int) error {
		_, err := rows.Get(ctx, id)
		return err
	})
	return nil, proc.RestartProfile()
}

// callEvery begins calls at a steady rate, however long the earlier ones take. It ends with the process.
func (r *replica) callEvery(period time.Duration, call func(id int) error) {
	time.Sleep(rand.N(period))
	for ticks := time.Tick(period); ; <-ticks {
		go func() { r.count(call(rand.N(entries))) }() // the node gives each call a deadline
	}
}

func (r *replica) count(err error) {
	if err == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed++
	r.lastFailure = time.Now()
}

func (r *replica) expect(lastReturn time.Time) (any, error) {
	r.aftermath.Store(expectReturn(lastReturn))
	return nil, nil
}

func usedCPU() (time.Duration, error) {
	var used syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	return time.Duration(used.Utime.Nano() + used.Stime.Nano()), err
}

func (r *replica) status(any) (status, error) {
	cpu, err := usedCPU()
	if err != nil {
		return status{}, err
	}
	stats := r.node.Stats()
	maps.Copy(stats.Messages, stats.Requests)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.aftermath.Load().addTo(status{
		Whole: r.isWhole(stats), CPU: cpu,
		Failed: r.failed, LastFailure: r.lastFailure, Sent: stats.Messages,
	})
}
