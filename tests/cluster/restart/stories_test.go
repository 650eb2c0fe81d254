//go:build long

package restart

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
)

// A story is a mishap and its right result. It reports through site.Errorf, so that it can also find a deliberate mistake.
type story struct {
	nodes  int
	change func(*cluster.Config)
	play   func(s *site, m ...*machine)
}

func fenced(c *cluster.Config) { c.Fence = 2 }

func noBackups(c *cluster.Config) { c.Backups = -1 }

func both(changes ...func(*cluster.Config)) func(*cluster.Config) {
	return func(c *cluster.Config) {
		for _, change := range changes {
			change(c)
		}
	}
}

// tell plays a story. If it expects errors, it returns them instead of failing.
func (x story) tell(t *testing.T, expectsErrors bool) (found []string) {
	simulate(t, x.nodes, func(s *site, all ...*machine) {
		s.Change, s.ExpectsErrors = x.change, expectsErrors
		x.play(s, all...)
		found = s.Errors()
	})
	return found
}

func tellAll(t *testing.T, stories map[string]story) {
	for _, name := range slices.Sorted(maps.Keys(stories)) {
		t.Run(name, func(t *testing.T) { stories[name].tell(t, false) })
	}
}

func (s *site) cutOff(how simnet.Cut, side []*machine, other ...*machine) {
	hosts := func(list []*machine) (names []string) {
		for _, m := range list {
			names = append(names, m.host.Name())
		}
		return names
	}
	s.Net.Split(hosts(side), hosts(other), how)
}

// remove deletes the first keys of fill.
func (s *site) remove(m *machine, count int) {
	s.T.Helper()
	for i := range count {
		s.must(m.cache().Delete(ctx, key(i)))
	}
}

// lacks checks that the first keys of fill have no value.
func (s *site) lacks(count int, machines ...*machine) {
	s.T.Helper()
	for _, m := range machines {
		for i := range count {
			if s.get(m, key(i)) != "" {
				s.Errorf("%s reads the old value of %s", m.name, key(i))
				break
			}
		}
	}
}

// hasAllBut checks that the first keys of fill are gone, and no others.
func (s *site) hasAllBut(count int, machines ...*machine) {
	s.T.Helper()
	s.lacks(count, machines...)
	s.has(keys-count, machines...)
}

func (s *site) noTrouble(machines ...*machine) {
	s.T.Helper()
	for _, m := range machines {
		if st := m.node().Stats(); st.NotRestored != "" || st.FileAside != "" {
			s.Errorf("%s reports %q (%s), and the file %q", m.name, st.NotRestored, st.NotRestoredWhy, st.FileAside)
		}
	}
}

// fillLarge stores values of 10 kB, and returns a function that checks them.
func (s *site) fillLarge(m *machine, count int) (check func(*machine)) {
	value := strings.Repeat("x", 10_000)
	for i := range count {
		s.must(m.cache().Set(ctx, key(i), value))
	}
	check = func(m *machine) {
		s.T.Helper()
		lost := 0
		for i := range count {
			if s.get(m, key(i)) != value {
				lost++
			}
		}
		if lost > 0 {
			s.Errorf("%d of %d entries are lost", lost, count)
		}
	}
	check(m)
	return check
}

func noFolder(c *cluster.Config) { c.DataDir = "" }

// stopCutOff cuts the first machine off and stops it, so that it saves while the others go on.
func (s *site) stopCutOff(m []*machine) {
	s.cutOff(simnet.BlackHole, m[:1], m[1:]...)
	s.agreed(m[0])
	s.agreed(m[1:]...)
	time.Sleep(cluster.DefaultPatience) // until then Leave would wait for the others
	s.stop(m[0])
	time.Sleep(20 * time.Second) // for its leases
	s.Net.Heal()
}

// replaceBriefly gives the first keys of fill new values, and waits until these have expired.
func (s *site) replaceBriefly(m *machine, count int) {
	for i := range count {
		item, _ := m.cache().Read(ctx, key(i)) // a miss has a version too
		s.must(m.cache().SetIf(ctx, key(i), "brief", item.Version, cluster.TTL(time.Second)))
	}
	time.Sleep(time.Minute)
}

// tagFirst gives the first keys of fill a tag.
func (s *site) tagFirst(m *machine, count int, tag string) {
	for i := range count {
		s.must(m.cache().Set(ctx, key(i), key(i), cluster.Tags(tag)))
	}
}
