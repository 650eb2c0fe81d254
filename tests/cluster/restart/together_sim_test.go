//go:build long

package restart

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimStopSavesEverything(t *testing.T) { tellAll(t, stopStories) }

// nearlyFull plays a stop of nodes that have room for about 100 values each, and one backup of each value.
func nearlyFull(nodes, percent int, apart time.Duration) story {
	return story{nodes, both(small, harness.Backups(1)), func(s *site, m ...*machine) {
		s.start(m...)
		s.agreed(m...)
		check := s.fillLarge(m[0], nodes*percent/2)
		s.stopApart(apart, m...)
		s.start(m...)
		check(m[0])
	}}
}

var stopStories = map[string]story{
	"three are 80 % full, 0.3 s apart": nearlyFull(3, 80, 300*time.Millisecond),
	"three are 80 % full, 1 s apart":   nearlyFull(3, 80, time.Second),
	"two are 80 % full, 2 s apart":     nearlyFull(2, 80, 2*time.Second),
	"five are 60 % full, 0.5 s apart":  nearlyFull(5, 60, 500*time.Millisecond),
	"each node saves the copies that it had": {3, nil, func(s *site, m ...*machine) {
		s.filled(m...)
		slowLink := simnet.LAN()
		slowLink.Latency = 100 * time.Millisecond // so b hears late that c was told to leave
		s.Net.SetLink(m[2].host.Name(), m[1].host.Name(), slowLink)
		s.Net.SetLink(m[1].host.Name(), m[2].host.Name(), slowLink)
		s.stopApart(700*time.Millisecond, m...)
		s.start(m...)
		copies := 0
		for _, m := range m {
			copies += m.node().Stats().Restored
		}
		if copies != 2*keys {
			s.Errorf("the files had %d copies of %d entries", copies, keys)
		}
	}},
	"a node that leaves alone serves on only briefly": {2, nil, func(s *site, m ...*machine) {
		s.filled(m...)
		for _, c := range []struct{ has, takes time.Duration }{{time.Minute, 3 * time.Second}, {2 * time.Second, time.Second}} {
			leaving, cancel := context.WithTimeout(ctx, c.has)
			begin := time.Now()
			s.must(m[0].node().Leave(leaving))
			cancel()
			if took := time.Since(begin); took > c.takes {
				s.Errorf("with %v, Leave took %v", c.has, took)
			}
			kill(m[0])
			s.start(m[0])
		}
		s.has(keys, m...)
	}},
	"a save takes longer than 30 s": {1, nil, func(s *site, m ...*machine) {
		m[0].disk = slowSync(time.Minute)
		s.filled(m[0])
		s.must(m[0].node().Leave(ctx))
		kill(m[0])
		s.start(m[0])
		s.has(keys, m[0])
	}},
	"a save goes on after the context of Leave": {1, nil, func(s *site, m ...*machine) {
		m[0].disk = slowSync(time.Minute)
		s.filled(m[0])
		leaving, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if m[0].node().Leave(leaving) == nil {
			s.Errorf("Leave returns nil during the save")
		}
		s.must(m[0].node().Leave(ctx))
		if m[0].log.Count("not handed over") > 0 {
			s.Errorf("the log calls the entries lost")
		}
	}},
	"the last node does not wait for work that needs a quorum": {2, fenced, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m[0])
		node.Behind(m[1].cache()).Core().Go(func(ctx context.Context) { <-ctx.Done() })
		begin := time.Now()
		_ = m[1].node().Leave(ctx) // its error names that work
		if took := time.Since(begin); took > cluster.FenceFor {
			s.Errorf("Leave took %v", took)
		}
		s.logged(m[1], "entries are saved", fmt.Sprint("entries=", keys))
	}},
}

func slowSync(d time.Duration) func(string) error {
	return func(step string) error {
		if step == "sync entries" {
			time.Sleep(d)
		}
		return nil
	}
}
