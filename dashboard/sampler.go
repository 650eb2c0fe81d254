package dashboard

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/miss"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/state/registry"
)

const (
	probeCache = registry.ProbeCache

	// Each node has probeKeys keys. Every probeEvery it writes each of them, and reads it through
	// probeReaders nodes.
	probeKeys    = 4
	probeEvery   = 2 * time.Second
	probeReaders = 4
	// probeFor is how long a probe waits. A write that takes longer counts as unsure.
	probeFor = 2 * time.Second
	probeTTL = time.Minute
	maxStale = 20 // how many stale reads are kept
)

// staleRead describes an answer that was wrong.
type staleRead struct {
	At      int64  `json:"at"`
	Through string `json:"through"` // the node that gave the answer
	Found   int    `json:"found"`   // the write whose value it had
	Newest  int    `json:"newest"`  // the write that had returned before
}

// sample looks for stale reads. It writes keys, waits until each write has returned, and reads the key
// through several nodes at once. No answer may be older than the write.
func (d *dashboard) sample(ctx context.Context) {
	for i := range probeKeys {
		go func() { // ends soon after ctx
			tasks.Sleep(ctx, probeEvery*time.Duration(i)/probeKeys)
			for ctx.Err() == nil {
				d.watch(ctx, fmt.Sprintf("%s/%d/%x", d.node.Name(), i, rand.Uint64()))
			}
		}()
	}
}

// watch writes and reads a key until too many of its writes have an unknown outcome.
func (d *dashboard) watch(ctx context.Context, key string) {
	ticker := node.Of(d.node).Tasks.NewTicker(probeEvery)
	defer ticker.Stop()
	var r register
	for !r.full() && ctx.Err() == nil {
		r.end(d.write(ctx, key, r.begin()))
		tasks.Each(slices.Values(d.readers()), func(reader string) { d.read(ctx, &r, reader, key) }) // ends after probeFor
		select {
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
}

func (d *dashboard) write(ctx context.Context, key string, number int) error {
	ctx, cancel := context.WithTimeout(ctx, probeFor)
	defer cancel()
	if number%4 == 0 {
		return d.probes.Delete(ctx, key)
	}
	return d.probes.Set(ctx, key, number)
}

// read reads a key through a node, as its application would, and judges the answer.
func (d *dashboard) read(ctx context.Context, r *register, node, key string) {
	ends, cancel := context.WithTimeout(ctx, probeFor)
	defer cancel()
	found, err := ask[int](ends, d, node, "probe", key)
	switch {
	case ctx.Err() != nil, errors.Is(err, cluster.ErrClosed): // this node ends
	case err != nil:
		d.recorder.count(silent)
	default:
		d.recorder.count(answers)
		if r.stale(found) {
			d.found(staleRead{time.Now().UnixMilli(), node, found, r.floor})
		}
	}
}

// probe reads a key of a sampler on this node. It returns the number of the write whose value it has
// found, or 0.
func (d *dashboard) probe(ctx context.Context, key string) (int, error) {
	found, err := d.probes.Get(ctx, key)
	if miss.Is(err) { // a miss below the fence is no answer
		return 0, nil
	}
	return found, err
}

// found notes a stale read.
func (d *dashboard) found(w staleRead) {
	d.recorder.count(stale)
	d.stale.Add(1)
	d.o.Logger.Error("dashboard: a stale read: the answer was older than a write that had returned before", "through", w.Through, "found", w.Found, "newest", w.Newest)
	r := &d.recorder
	r.mu.Lock()
	defer r.mu.Unlock()
	r.wrong = append(r.wrong, w)
	r.wrong = r.wrong[max(0, len(r.wrong)-maxStale):]
}

// readers returns some of the members that serve.
func (d *dashboard) readers() []string {
	var names []string
	for _, m := range d.node.Members() {
		if m.State == "alive" {
			names = append(names, m.Name)
		}
	}
	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	return names[:min(len(names), probeReaders)]
}
