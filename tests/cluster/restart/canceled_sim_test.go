//go:build long

package restart

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/peercache/peercache/cluster"
)

// A signal comes for all nodes during their start, when the last of them takes a step on its disk.
func TestSimCanceledStartKeepsTheEntries(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, fence int
		step         string
	}{
		"one node reads its file":     {1, 0, "read entries"},
		"one node voids its folder":   {1, 0, "remove entries"},
		"three void their folders":    {3, 0, "remove entries"},
		"three do so, with the fence": {3, 2, "remove entries"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, c.nodes, func(s *site, all ...*machine) {
				s.Change = func(cfg *cluster.Config) { cfg.Fence = c.fence }
				s.filled(all...)
				s.stop(all...)
				var steps atomic.Int32
				for _, m := range all {
					m.disk = func(step string) error {
						if step == c.step && int(steps.Add(1)) == c.nodes {
							each(0, all, func(m *machine) { m.run.Load().cancel() })
						}
						return nil
					}
				}
				each(0, all, func(m *machine) {
					r := m.begin()
					if <-r.started; r.err == nil {
						s.stop(m)
					} else if !errors.Is(r.err, context.Canceled) {
						s.T.Errorf("%s starts: %v", m.name, r.err)
					}
				})
				kill(all...)
				s.start(all...)
				s.has(keys, all...)
			})
		})
	}
}
