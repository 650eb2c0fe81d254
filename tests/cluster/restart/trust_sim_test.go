package restart

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestSimNodeComesLate(t *testing.T) { tellAll(t, lateStories) }

var lateStories = map[string]story{
	"one of two boots 70 s later": {2, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		check := s.history(m[0])
		s.stop(m...)
		time.Sleep(time.Minute)
		s.start(m[0])
		s.logged(m[0], "waiting for the nodes", "nodes=b", `then="serves with its file"`)
		s.has(keys, m[0])
		s.remove(m[0], 20)
		time.Sleep(10 * time.Second)
		if took := s.start(m[1]); took > 3*time.Second {
			s.Errorf("b has waited for %v", took)
		}
		s.hasAllBut(20, m...)
		s.noTrouble(m...)
		check(m[1])
	}},
	"each starts when the one before serves": {3, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		check := s.history(m[0])
		s.stop(m...)
		for i := range m {
			s.start(m[i])
			s.remove(m[i], 10*(i+1))
		}
		s.hasAllBut(30, m...)
		s.noTrouble(m...)
		time.Sleep(time.Minute)
		check(m[0])
	}},
	"the late node comes after the trust has ended": {3, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.start(m[0])
		time.Sleep(2 * trust)
		s.start(m[1])
		s.has(keys, m[:2]...)
	}},
	"one of three volumes is empty": {3, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.must(os.RemoveAll(m[2].dir))
		if took := s.start(m...); took > 5*time.Second {
			s.Errorf("they have waited for %v", took)
		}
		s.has(keys, m...)
	}},
	"the node with the empty volume is first": {3, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.must(os.RemoveAll(m[0].dir))
		s.start(m[0])
		s.remove(m[0], 20)
		s.start(m[1])
		time.Sleep(2 * trust)
		s.start(m[2])
		s.hasAllBut(20, m...)
	}},
	"one of two is removed, and the other restarts": {2, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m[0])
		time.Sleep(5 * time.Minute)
		s.stop(m[1])
		s.start(m[1])
		s.has(keys, m[1])
	}},
	"the node that has handed everything over is first": {2, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stopApart(inTurn, m...)
		s.start(m[0])
		s.without(m[0], "incomplete", "have not come: b")
		s.remove(m[0], 20)
		s.start(m[1])
		s.hasAllBut(20, m...)
		s.noTrouble(m...)
	}},
	"the stop is too long ago": {2, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		time.Sleep(trust - 30*time.Second)
		s.start(m[0])
		s.logged(m[0], "waiting for the nodes", `then="sets its file aside"`)
		s.has(0, m[0])
		s.remove(m[0], 20)
		s.start(m[1]) // now nobody is missing
		s.hasAllBut(20, m...)
	}},
	"the missing node was not seen to stop": {2, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.cutAll(sim.BlackHole)
		s.agreed(m[0])
		s.agreed(m[1])
		s.stop(m[0])
		time.Sleep(10 * time.Second) // for the leases of a
		s.remove(m[1], 20)
		s.start(m[0])
		s.lacks(20, m[0])
		s.without(m[0], "incomplete", "have not come: b")
	}},
	"a clear before the late node comes": {2, both(trusting, noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.start(m[0])
		s.must(m[0].cache().Clear(ctx))
		s.start(m[1])
		s.has(0, m...)
	}},
	"a new value expires before the late node comes": {2, both(trusting, noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.start(m[0])
		for i := range 20 {
			item, _ := m[0].cache().Read(ctx, key(i)) // a miss has a version too
			s.must(m[0].cache().SetIf(ctx, key(i), "brief", item.Version, cluster.TTL(time.Second)))
		}
		time.Sleep(time.Minute)
		s.start(m[1])
		s.hasAllBut(20, m...)
	}},
	"a user's sessions are ended before the late node comes": {3, both(trusting, noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		for i := range 40 {
			s.must(m[0].cache().Set(ctx, key(i), key(i), cluster.Tags([]string{"ada", "bob"}[i/20])))
		}
		s.stop(m...)
		s.start(m[0])
		for k, err := range m[0].cache().KeysWithTag(ctx, "ada") {
			s.must(err)
			s.must(m[0].cache().Delete(ctx, k))
		}
		s.start(m[1])
		s.stop(m[:2]...) // the listing outlasts a restart, and the node that has answered it
		s.start(m[:2]...)
		s.stop(m[0])
		s.start(m[2])
		s.hasAllBut(20, m[1:]...)
	}},
	"a user's sessions are ended just as the late node comes": {2, both(trusting, noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		for i := range 20 {
			s.must(m[0].cache().Set(ctx, key(i), key(i), cluster.Tags("ada")))
		}
		s.stop(m...)
		s.start(m[0])
		var ended error
		m[1].disk = func(step string) error {
			if step == "remove entries" { // it has got the listings until now
				ended = endSessions(m[0], "ada")
			}
			return nil
		}
		s.start(m[1])
		if ended != nil {
			s.must(endSessions(m[0], "ada"))
		}
		s.hasAllBut(20, m...)
	}},
	"the missing node has served and crashed": {2, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.start(m[0])
		s.remove(m[0], 20)
		kill(m[0])
		s.start(m[1])
		s.has(keys, m[1]) // the risk of DataTrust
		s.must(m[1].cache().Set(ctx, key(keys-1), key(keys-1)))
		s.start(m[0])
		s.has(1, m...)
		s.logged(m[1], "level=WARN", "from before the stop are dropped")
		if got := m[1].node().Stats().NotRestored; got != "outdated" {
			s.Errorf("b reports %q", got)
		}
	}},
	"a node has crashed in between, and serves again": {2, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.start(m[0])
		s.remove(m[0], 20)
		kill(m[0])
		s.start(m[0])
		s.start(m[1])
		s.lacks(20, m...)
		s.without(m[1], "outdated", "a serves already")
	}},
	"it has crashed behind a partition, and serves again": {2, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.cutAll(sim.BlackHole)
		s.start(m...)
		s.remove(m[0], 20)
		kill(m[0])
		s.start(m[0])
		s.Net.Heal()
		s.agreed(m...)
		harness.Eventually(s.T, "b drops its entries", func() bool { return m[1].node().Stats().NotRestored != "" || s.ExpectsErrors })
		s.lacks(20, m...)
	}},
	"a member crashes before the late node comes": {3, both(trusting, noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.start(m[:2]...)
		s.remove(m[0], 100)
		kill(m[1])
		s.must(os.RemoveAll(m[1].dir)) // so it cannot tell
		s.start(m[1])
		s.start(m[2])
		s.lacks(100, m...)
		s.without(m[2], "outdated", "serves already")
	}},
	"the other crashes as the late node comes": {2, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.start(m[0])
		s.remove(m[0], 20)
		m[1].disk = func(step string) error {
			if step == "remove entries" {
				_ = m[0].run.Load().die()
			}
			return nil
		}
		s.start(m[1])
		s.lacks(20, m[1])
		s.logged(m[1], "level=WARN", "went away during the merge")
	}},
}

// endSessions is what the session stores do.
func endSessions(m *machine, user string) error {
	var found []string
	for k, err := range m.cache().KeysWithTag(ctx, user) {
		if err != nil {
			return err
		}
		found = append(found, k)
	}
	return m.cache().Delete(ctx, found...)
}

func TestSimFilesWithoutTrust(t *testing.T) { tellAll(t, strictStories) }

func networkGoesFirst(how sim.Cut) func(s *site, m ...*machine) {
	return func(s *site, m ...*machine) {
		s.filled(m...)
		s.remove(m[0], 20)
		s.cutAll(how)
		time.Sleep(300 * time.Millisecond)
		each(0, m, func(m *machine) { _ = m.leave() }) // with an error if it has not dropped the others yet
		s.Net.Heal()
		s.start(m...)
		s.agreed(m...)
		s.hasAllBut(20, m...)
		s.noTrouble(m...)
	}
}

var strictStories = map[string]story{
	"the network goes before the nodes": {3, nil, networkGoesFirst(sim.BlackHole)},
	"the same with the fence":           {3, fenced, networkGoesFirst(sim.BlackHole)},
	"the same, and it rejects":          {3, nil, networkGoesFirst(sim.Refuse)},
	"both sides of a partition have deleted": {3, nil, func(s *site, m ...*machine) {
		s.filled(m...)
		s.cutOff(sim.BlackHole, m[:1], m[1:]...)
		s.agreed(m[0])
		s.agreed(m[1:]...)
		s.remove(m[0], 10)
		for i := 10; i < 20; i++ {
			s.must(m[1].cache().Delete(ctx, key(i)))
		}
		s.stop(m[1]) // and one side has had a rolling restart
		s.start(m[1])
		s.stop(m...)
		s.Net.Heal()
		s.start(m...)
		s.hasAllBut(20, m...)
	}},
	"one of three is killed during the stop": {3, nil, func(s *site, m ...*machine) {
		s.filled(m...)
		time.AfterFunc(500*time.Millisecond, func() { _ = m[2].run.Load().die() })
		s.stop(m[:2]...)
		kill(m[2])
		s.start(m...)
		s.has(keys, m...)
	}},
	"a majority is enough with the fence": {3, fenced, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stopApart(300*time.Millisecond, m...)
		if took := s.start(m[:2]...); took > 10*time.Second {
			s.Errorf("they have waited for %v", took)
		}
		s.agreed(m[:2]...)
		s.remove(m[0], 20)
		s.hasAllBut(20, m[:2]...)
		s.start(m[2])
		s.agreed(m...)
		s.hasAllBut(20, m...)
		s.noTrouble(m...)
	}},
	"not with a file of an earlier table": {3, both(fenced, noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		s.cutOff(sim.BlackHole, m[:1], m[1:]...)
		s.agreed(m[1:]...)
		s.remove(m[1], 100)
		each(0, m, func(m *machine) { _ = m.leave() })
		s.Net.Heal()
		s.start(m[:2]...)
		s.agreed(m[:2]...)
		s.lacks(100, m[0])
	}},
	"a node comes back with an empty folder just before the stop": {3, nil, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m[2])
		s.must(os.RemoveAll(m[2].dir))
		s.start(m[2])
		s.stop(m...)
		s.start(m...)
		s.has(keys, m...)
	}},
	"the nodes start in another order, and with other names": {2, nil, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		m[0].name, m[1].name = "x", "y"
		s.start(slices.Concat(m[1:], m[:1])...)
		s.has(keys, m...)
	}},
}
