//go:build long

package patience

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
)

// In these stories a node resumes, and others are out of reach.

var two = shape{nodes: 2, backups: 1}

func TestSimWriterDiesDuringThePause(t *testing.T) { eachSeed(t, two, writerDies) }

func writerDies(tr *trial) {
	tr.pause(1)
	tr.writeAll(0, "")
	tr.Kill(tr.nodes[0])
	tr.resume(1)
	time.Sleep(recovery)
	tr.readAll(1)
	if tr.nodes[1].Stats().SlotsLost == 0 {
		tr.Errorf("no loss is counted")
	}
}

// The node has near copies, and resumes just after the others have dropped it. It has missed the revokes of the waiting writes.
func TestSimWritesKeepFailoverWhenAReaderResumes(t *testing.T) {
	for pause := 1500 * ms; pause <= cluster.DefaultFailover; pause += 100 * ms {
		simulate(t, 1, three, func(tr *trial) {
			tr.readAll(2)
			tr.pause(2)
			time.AfterFunc(pause, func() { tr.resume(2) })
			var writers sync.WaitGroup
			var mu sync.Mutex
			var longest time.Duration
			for c := range tr.accounts {
				for k := range tr.accounts[c] {
					writers.Go(func() {
						began := time.Now()
						if err := tr.caches[0].Set(context.Background(), tr.accounts[c][k].key, "second"); err != nil {
							tr.Errorf("during a pause of %v: %v", pause, err)
						}
						tr.accounts[c][k].confirmed = "second"
						mu.Lock()
						defer mu.Unlock()
						longest = max(longest, time.Since(began))
					})
					time.Sleep(5 * ms)
				}
			}
			writers.Wait()
			if longest > cluster.DefaultFailover {
				tr.Errorf("during a pause of %v, a Set takes %v", pause, longest)
			}
			time.Sleep(recovery)
			tr.readAll(2)
		})
	}
}
