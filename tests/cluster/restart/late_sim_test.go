//go:build long

package restart

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
)

// pair runs f with two nodes that serve the entries of fill.
func pair(t *testing.T, f func(s *site, a, b *machine)) {
	t.Helper()
	simulate(t, 2, func(s *site, all ...*machine) {
		s.filled(all...)
		f(s, all[0], all[1])
	})
}

func TestSimLateNodeRevivesNothing(t *testing.T) {
	for name, apart := range map[string]time.Duration{"stopped at once": 0, "the first has handed everything over": inTurn} {
		for name2, together := range map[string]bool{"alone": false, "with the other": true} {
			t.Run(name+", "+name2, func(t *testing.T) {
				pair(t, func(s *site, a, b *machine) {
					s.stopApart(apart, a, b)
					if took := s.start(a); took < time.Minute || took > time.Minute+3*time.Second {
						t.Errorf("a has waited for %v", took)
					}
					s.logged(a, "waiting for the nodes", "nodes=b")
					s.without(a, "incomplete", "have not come: b")
					s.must(a.cache().Delete(ctx, key(0)))
					kill(a)
					if together {
						s.start(a, b)
						s.without(b, "outdated", "a has served since")
					} else {
						s.start(b)
						s.without(b, "incomplete", "have not come: a")
					}
					s.has(0, b)
				})
			})
		}
	}
}

// The first node of a cluster often has no Join, so the others have to find it in time.
func TestSimLateNodeWithoutJoinIsFound(t *testing.T) {
	pair(t, func(s *site, a, b *machine) {
		a.change = func(cfg *cluster.Config) { cfg.Join = nil }
		for range 3 { // the pauses of the search are random
			s.stop(a, b)
			s.startApart(59*time.Second, b, a)
			s.has(keys, a)
		}
	})
}

func TestSimOverride(t *testing.T) {
	simulate(t, 3, func(s *site, all ...*machine) {
		a, b := all[0], all[1]
		s.filled(all...)
		s.stop(all...)
		file := a.file()
		a.change = func(cfg *cluster.Config) { cfg.DataOverride = file }
		b.begin()
		if took := s.start(a); took > 5*time.Second {
			t.Errorf("a has waited for %v", took)
		}
		s.serve(b)
		s.has(keys, a, b) // with the backups in both files

		s.stop(a, b)
		s.start(a, b) // c is not needed any more
		s.has(keys, a)

		s.stop(a, b)
		s.start(a)
		s.logged(a, "DataOverride has no effect")
		s.without(a, "incomplete", "have not come: b")
	})
}

func TestSimStartThatEndsWhileItWaitsKeepsTheFile(t *testing.T) {
	pair(t, func(s *site, a, b *machine) {
		s.stop(a, b)
		r := a.begin()
		time.Sleep(20 * time.Second)
		r.cancel()
		if <-r.started; !errors.Is(r.err, context.Canceled) || r.err.Error() != "cluster: the node still waits for "+b.name+": context canceled" {
			t.Errorf("Start returns %v", r.err)
		}
		kill(a)
		s.start(a, b)
		if s.has(keys, a); a.node().Stats().Restored != keys {
			t.Errorf("%s has restored %d entries", a.name, a.node().Stats().Restored)
		}
	})
}

func TestSimMemberWithoutAFolderIsNotNeeded(t *testing.T) {
	simulate(t, 2, func(s *site, all ...*machine) {
		a, b := all[0], all[1]
		a.change = func(cfg *cluster.Config) { cfg.DataDir = "" }
		s.filled(a, b)
		s.stopApart(inTurn, a, b)
		s.startApart(5*time.Second, b, a)
		s.has(keys, a, b)
	})
}
