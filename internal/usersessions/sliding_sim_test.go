//go:build long

package usersessions_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// view is a page view that changes nothing. It returns how long its save has taken.
func (s *site) view(at store, token string) time.Duration {
	s.t.Helper()
	r := s.begin(at, token)
	begin := time.Now()
	s.save(r, r.user, r.cart)
	return time.Since(begin)
}

// wantEnd checks when a session ends, once the background has had its time.
func (s *site) wantEnd(token string, want time.Time) {
	s.t.Helper()
	time.Sleep(100 * time.Millisecond)
	if item, err := s.cache.Read(s.ctx, token); err != nil || item.Expires.Sub(want).Abs() > 100*time.Millisecond {
		s.t.Errorf("the session ends %v after the time that is wanted, error %v", item.Expires.Sub(want), err)
	}
}

// counted returns what f has added to the counters of b.
func (s *site) counted(f func()) (postponed, writes uint64) {
	before := s.cache.Stats()
	f()
	time.Sleep(100 * time.Millisecond)
	after := s.cache.Stats()
	return after.Postponed - before.Postponed, after.Writes - before.Writes
}

// loginBackedUp returns a session whose backup is the third node.
func (s *site) loginBackedUp(user string) string {
	for {
		if token := s.login(s.a, user); s.nodes[0].Where(cacheName, token).Backups[0] == s.nodes[2].Name() {
			return token
		}
	}
}

// quick is the longest time of a save that does not wait. It covers a read at the backup.
const quick = 50 * time.Millisecond

var slidingRules = map[string]func(*site){
	"a view postpones the end, in whatever order gob writes the values": func(s *site) {
		token := s.login(s.a, "ada")
		for range 10 {
			time.Sleep(time.Second)
			end := time.Now().Add(idle)
			if postponed, writes := s.counted(func() { s.view(s.b, token) }); postponed != 1 || writes != 1 {
				s.t.Errorf("%d saves were postponed, with %d writes", postponed, writes)
			}
			s.wantEnd(token, end)
		}
		before := s.cache.Stats().TagsBackfilled
		if list, err := s.b.list(s.ctx, "ada", token); len(list) == 0 || s.cache.Stats().TagsBackfilled != before {
			s.t.Errorf("the session has lost its tag: %v, %v", list, err)
		}
	},
	"a small gain is skipped": func(s *site) {
		token := s.login(s.a, "ada")
		time.Sleep(idle / 200)
		if postponed, writes := s.counted(func() { s.view(s.b, token) }); postponed != 1 || writes != 0 {
			s.t.Errorf("%d saves were postponed, with %d writes", postponed, writes)
		}
	},
	"a save waits with 30 s left, or if it shortens the session": func(s *site) {
		for _, left := range []time.Duration{30 * time.Second, 2 * idle} {
			token := s.login(s.a, "ada")
			s.must(s.cache.Touch(s.ctx, token, left))
			end := time.Now().Add(idle)
			if postponed, _ := s.counted(func() { s.view(s.b, token) }); postponed != 0 {
				s.t.Errorf("with %v left the save does not wait", left)
			}
			s.wantEnd(token, end)
		}
	},
	"a slow view overwrites no change": func(s *site) {
		for _, at := range []store{s.a, s.b} {
			token := s.login(s.a, "ada")
			slow := s.begin(s.b, token)
			s.save(s.begin(at, token), "ada", "tea")
			time.Sleep(time.Second)
			s.counted(func() { s.save(slow, "ada", "") })
			s.want("ada", "tea", token)
			s.save(s.begin(s.b, token), "ada", "") // but a change back is one
			s.want("ada", "", token)
		}
	},
	"a change and its undoing in one request": func(s *site) {
		token := s.login(s.a, "ada")
		r, err := s.b.begin(s.ctx, token)
		s.must(err)
		s.save(r, "ada", "tea")
		s.save(r, "ada", "")
		s.want("ada", "", token)
	},
}

// hang pauses the third node, and waits until writes hold back no reads.
func (s *site) hang() {
	s.nodes[2].Freeze()
	time.Sleep(cluster.DefaultFailover / 5) // it has missed two heartbeats
}

var slidingFaults = map[string]func(*site){
	"views do not wait for a replica that hangs": func(s *site) {
		tokens := []string{s.loginAt("ada"), s.loginBackedUp("ada")}
		s.hang()
		defer s.nodes[2].Thaw()
		var ends []time.Time
		for _, token := range tokens {
			if took := s.view(s.b, token); took > quick {
				s.t.Errorf("a save has taken %v", took)
			}
			ends = append(ends, time.Now().Add(idle))
		}
		time.Sleep(10 * time.Second)
		for i, token := range tokens { // a write that has waited ends later by that time
			if item, err := s.cache.Read(s.ctx, token); err != nil || item.Expires.Before(ends[i].Add(-quick)) {
				s.t.Errorf("the session ends %v too early, error %v", ends[i].Sub(item.Expires), err)
			}
		}
	},
	"a save in the background undoes no logout and no change": func(s *site) {
		ended, changed := s.loginAt("ada"), s.loginAt("ada")
		time.Sleep(time.Second)
		release := s.holdSets()
		s.view(s.b, ended)
		s.view(s.b, changed)
		s.must(s.a.logout(s.ctx, ended))
		s.save(s.begin(s.a, changed), "ada", "tea")
		if _, writes := s.counted(release); writes != 2 {
			s.t.Errorf("%d writes were in the background, want 2", writes)
		}
		s.want("", "", ended)
		s.want("ada", "tea", changed)
	},
	"Leave sends what waits": func(s *site) {
		token := s.loginAt("ada")
		time.Sleep(5 * time.Second)
		release := s.holdSets()
		s.view(s.b, token)
		end := time.Now().Add(idle)
		time.AfterFunc(5*time.Second, release)
		s.Leave(s.nodes[1])
		s.cache = harness.OpenBytes(s.t, s.nodes[0].Node, cacheName)
		if item, err := s.cache.Read(s.ctx, token); err != nil || item.Expires.Before(end.Add(-quick)) {
			s.t.Errorf("the session ends %v too early, error %v", end.Sub(item.Expires), err)
		}
	},
	"Leave says what it has not sent": func(s *site) {
		token := s.loginAt("ada")
		time.Sleep(time.Second)
		release := s.holdSets()
		s.view(s.b, token)
		ctx, cancel := context.WithTimeout(s.ctx, 10*time.Second)
		defer cancel()
		s.Drop(s.nodes[1])
		if err := s.nodes[1].Leave(ctx); err == nil || !strings.Contains(err.Error(), "background saves") {
			s.t.Errorf("Leave returns %v", err)
		}
		release()
		s.must(s.nodes[1].Close())
		if failed := s.cache.Stats().PostponesFailed; failed != 1 {
			s.t.Errorf("%d failures are counted, want 1", failed)
		}
	},
}

// gate is an Observer that can hold back Sets.
type gate struct{ shut atomic.Pointer[chan struct{}] }

func (g *gate) Begin(ctx context.Context, step *cluster.Step) (context.Context, func(error)) {
	if open := g.shut.Load(); open != nil && step.Kind == cluster.StepCall && step.Name == "set" {
		<-*open
	}
	return ctx, nil
}

// holdSets holds back the Sets of b, until the result is called.
func (s *site) holdSets() (release func()) {
	open := make(chan struct{})
	s.gate.shut.Store(&open)
	return func() { close(open) }
}

func TestSimSlidingExpiry(t *testing.T) {
	for _, name := range []string{"scs", "gorilla", "fiber3"} {
		t.Run(name, func(t *testing.T) { play(t, kinds[name], slidingRules, slidingFaults) })
	}
}

func TestSimAlwaysWait(t *testing.T) {
	for _, open := range []kind{openSCS(true), openGorilla(true)} {
		simulate(t, open, nil, func(s *site) {
			token := s.loginAt("ada")
			s.hang()
			defer s.nodes[2].Thaw()
			if took := s.view(s.b, token); took < time.Second || s.cache.Stats().Postponed != 0 {
				t.Errorf("the save has taken only %v", took)
			}
		})
	}
}

// Below the fence a write fails at once. The save is repeated until the quorum is back, or the session has ended.
func TestSimPostponementIsRepeated(t *testing.T) {
	for cut, wantFailed := range map[time.Duration]uint64{10 * time.Second: 0, idle: 1} {
		simulate(t, kinds["scs"], func(c *cluster.Config) { c.Fence = 2 }, func(s *site) {
			token := s.loginAt("ada")
			time.Sleep(5 * time.Second)
			release := s.holdSets()
			s.view(s.b, token)
			end := time.Now().Add(idle)
			s.Isolate(s.nodes[1])
			release()
			time.Sleep(cut)
			s.Net.Heal()
			s.Agreed()
			time.Sleep(2 * time.Second)
			if got := s.cache.Stats(); got.PostponesFailed != wantFailed || got.Writes < 3 || got.FailedWrites > 0 {
				t.Errorf("after %v: %d of %d writes count as failed, and %d saves were given up", cut, got.FailedWrites, got.Writes, got.PostponesFailed)
			}
			if wantFailed == 0 {
				s.wantEnd(token, end)
			}
		})
	}
}

func TestSimFullQueueMakesSavesWait(t *testing.T) {
	simulate(t, kinds["scs"], nil, func(s *site) {
		var tokens []string
		for range 17 { // 16 fit
			tokens = append(tokens, s.save(s.begin(s.a, ""), "ada", strings.Repeat("x", 500<<10)))
		}
		time.Sleep(time.Second)
		time.AfterFunc(10*time.Second, s.holdSets())
		for i, token := range tokens {
			if took := s.view(s.b, token); (took > time.Second) != (i == 16) {
				t.Errorf("save %d has taken %v", i, took)
			}
		}
	})
}

// A view that has to wait, as on a node that leaves, must still lose against a newer save.
func TestSimWaitingViewOverwritesNoChange(t *testing.T) {
	simulate(t, kinds["scs"], nil, func(s *site) {
		var tokens []string
		for range 17 { // 16 fit into the queue
			tokens = append(tokens, s.save(s.begin(s.a, ""), "ada", strings.Repeat("x", 500<<10)))
		}
		last := tokens[16]
		time.Sleep(time.Second)
		time.AfterFunc(2*time.Second, s.holdSets())
		time.AfterFunc(time.Second, func() { s.save(s.begin(s.a, last), "ada", "tea") })
		for _, token := range tokens {
			s.view(s.b, token)
		}
		if cart := s.begin(s.a, last).cart; cart != "tea" {
			t.Errorf("the cart has %d bytes, want those of tea", len(cart))
		}
	})
}
