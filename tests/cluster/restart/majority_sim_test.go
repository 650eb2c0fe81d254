//go:build long

package restart

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/usersessions"
)

func TestSimNodeComesLate(t *testing.T) { tellAll(t, lateStories) }

// Unless a story says otherwise, a and b are a fenced majority that serves before c comes.
var lateStories = map[string]story{
	"one of three boots 70 s later": {3, both(fenced, noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		check := s.history(m[0])
		s.stop(m...)
		time.Sleep(time.Minute)
		s.start(m[:2]...)
		s.logged(m[0], "waiting for the nodes", "nodes=c", `then="serves with its snapshot"`)
		s.remove(m[0], 20)
		time.Sleep(10 * time.Second)
		if took := s.start(m[2]); took > 3*time.Second {
			s.Errorf("c has waited for %v", took)
		}
		s.hasAllBut(20, m...)
		s.noTrouble(m...)
		check(m[2])
	}},
	"one of two is no majority, and begins empty": {2, nil, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.start(m[0])
		s.without(m[0], "incomplete", "have not come: b")
		s.has(0, m[0])
		s.remove(m[0], 20)
		s.start(m[1])
		s.hasAllBut(20, m...)
	}},
	"a clear before the late node comes": {3, both(fenced, noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.start(m[:2]...)
		s.must(m[0].cache().Clear(ctx))
		s.start(m[2])
		s.has(0, m...)
	}},
	"a user's sessions are ended before the late node comes": {3, both(fenced, noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		for i := range 40 {
			s.must(m[0].cache().Set(ctx, key(i), key(i), cluster.Tags([]string{"ada", "bob"}[i/20])))
		}
		s.stop(m...)
		s.start(m[:2]...)
		for k, err := range m[0].cache().KeysWithTag(ctx, "ada") {
			s.must(err)
			s.must(m[0].cache().Delete(ctx, k))
		}
		s.stop(m[:2]...) // the listing outlasts a restart, and the node that has answered it
		s.start(m[:2]...)
		s.stop(m[0])
		s.start(m[2])
		s.hasAllBut(20, m[1:]...)
	}},
	"a store ends one user's sessions, and only shows another's": {3, both(fenced, noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		s.tagFirst(m[0], 40, "bob")
		store := s.endWithoutLast(m...)
		_, err := store.List(ctx, "bob")
		s.must(err)
		s.start(m[2])
		s.hasAllBut(20, m...)
	}},
	"a store's end outlasts a restart": {3, both(fenced, noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		s.endWithoutLast(m...)
		s.stop(m[:2]...)
		s.start(m[:2]...)
		s.start(m[2])
		s.hasAllBut(20, m...)
	}},
	"a user's sessions are ended just as the late node comes": {3, both(fenced, noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		s.tagFirst(m[0], 20, "ada")
		s.stop(m...)
		s.start(m[:2]...)
		var ended error
		m[2].disk = func(step string) error {
			if step == "remove entries" { // it has got the listings until now
				ended = endSessions(m[0], "ada")
			}
			return nil
		}
		s.start(m[2])
		if ended != nil {
			s.must(endSessions(m[0], "ada"))
		}
		s.hasAllBut(20, m...)
	}},
	"the missing node has served and crashed": {2, nil, func(s *site, m ...*machine) {
		s.stopAndOverride(m[0], m[1])
		s.start(m[0])
		s.remove(m[0], 20)
		kill(m[0])
		s.start(m[1])
		s.has(keys, m[1]) // the risk of an override
		s.must(m[1].cache().Set(ctx, key(keys-1), key(keys-1)))
		s.start(m[0])
		s.has(1, m...)
		s.logged(m[1], "level=WARN", "from before the stop are dropped")
		if got := m[1].node().Stats().NotRestored; got != "outdated" {
			s.Errorf("b reports %q", got)
		}
	}},
	"the missing node has served and stopped": {2, nil, func(s *site, m ...*machine) {
		s.stopAndOverride(m[0], m[1])
		s.start(m[0])
		s.remove(m[0], 20)
		s.stop(m[0])
		s.start(m[1])
		time.Sleep(time.Hour)
		s.start(m[0])
		s.hasAllBut(20, m...)
	}},
	"the missing node has ended a user's sessions": {2, nil, func(s *site, m ...*machine) {
		s.stopAndOverride(m[0], m[1])
		s.start(m[0])
		s.must(endSessions(m[0], "ada"))
		s.stop(m[0])
		s.start(m[1])
		s.start(m[0])
		s.hasAllBut(20, m...)
	}},
	"a member without a folder comes and goes": {3, noBackups, func(s *site, m ...*machine) {
		// No Join names the late node, so only the folders know that it is missing.
		m[0].change = func(c *cluster.Config) { c.Join = nil }
		m[2].change = both(noFolder, func(c *cluster.Config) { c.Join = c.Join[:1] })
		s.filled(m[:2]...)
		s.stop(m[:2]...)
		s.start(m[0])
		s.start(m[2])
		time.Sleep(2 * time.Minute)
		s.replaceBriefly(m[0], 50)
		s.stop(m[2])
		s.start(m[1])
		s.lacks(50, m[0])
	}},
	"the late node dies before it has served": {3, fenced, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.start(m[:2]...)
		voids := false
		m[2].disk = func(step string) error {
			voids = voids || step == "remove entries"
			if voids && step == "sync" {
				return m[2].run.Load().die()
			}
			return nil
		}
		<-m[2].begin().started
		kill(m[2])
		m[2].disk = nil
		s.start(m[2])
		s.has(keys, m...)
	}},
	"the other crashes as the late node comes": {2, nil, func(s *site, m ...*machine) {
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

// endWithoutLast stops three filled nodes. Two start again, and a store there ends the first 20 keys.
func (s *site) endWithoutLast(m ...*machine) *usersessions.Store[string] {
	s.tagFirst(m[0], 20, "ada")
	s.stop(m...)
	s.start(m[:2]...)
	store, err := usersessions.New(m[0].cache(), usersessions.Config[string]{Database: true})
	s.must(err)
	s.must(store.EndOthers(ctx, "ada"))
	return store
}

// endSessions is what an application does without a session store.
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
