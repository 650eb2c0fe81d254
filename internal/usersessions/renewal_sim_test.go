//go:build long

package usersessions_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// cannotMatch are the kinds whose saves cannot be matched to a read.
var cannotMatch = []string{"session", "fiber2"}

// renewed gives a request's session a new token, and saves it.
func renewed(r *request, user string) (token string, err error) {
	if err := r.renew(); err != nil {
		return "", err
	}
	return r.save(user, "")
}

func (s *site) wantRenewal(r *request, user string) string {
	s.t.Helper()
	token, err := renewed(r, user)
	s.must(err)
	s.want(user, "", token)
	return token
}

// wantRefusal also checks that the refusal is counted on b, and that it leaves no session.
func (s *site) wantRefusal(r *request, user string) {
	s.t.Helper()
	before, err := s.a.list(s.ctx, user, "")
	s.must(err)
	refused := s.cache.Stats().RefusedDeleted
	if _, err := renewed(r, user); !errors.Is(err, cluster.ErrDeleted) || s.cache.Stats().RefusedDeleted != refused+1 {
		s.t.Errorf("the renewal returns %v, and %d refusals are counted", err, s.cache.Stats().RefusedDeleted-refused)
	}
	_, _ = r.save(user, "") // as a middleware does after the handler
	if after, err := s.a.list(s.ctx, user, ""); err != nil || len(after) > len(before) {
		s.t.Errorf("%d sessions have become %d, error %v", len(before), len(after), err)
	}
}

// Each of these has a user of its own.
var renewalRules = map[string]func(s *site, user string){
	"a renewal after the end fails": func(s *site, user string) {
		thief := s.begin(s.b, s.login(s.a, user))
		s.must(s.a.EndSessions(s.ctx, user))
		s.wantRefusal(thief, user)
	},
	"a renewal around the end fails": func(s *site, user string) {
		thief := s.begin(s.b, s.login(s.a, user))
		s.must(thief.renew())
		s.must(s.a.EndSessions(s.ctx, user))
		s.wantRefusal(thief, user)
	},
	"a renewal with a derived context fails": func(s *site, user string) {
		for _, derive := range derivations {
			thief := s.begin(s.b, s.login(s.a, user))
			thief.use(derive(s.t, thief.ctx))
			s.must(s.a.EndSessions(s.ctx, user))
			s.wantRefusal(thief, user)
		}
	},
	"a change of the password keeps only its own request": func(s *site, user string) {
		token := s.login(s.a, user)
		owner, thief := s.begin(s.b, token), s.begin(s.b, token)
		s.must(s.b.EndSessions(owner.ctx, user))
		token = s.wantRenewal(owner, user)
		s.wantRefusal(thief, user)
		s.wantRenewal(s.begin(s.a, token), user)
	},
	"a handler renews before it ends the sessions, with a derived context": func(s *site, user string) {
		owner := s.begin(s.b, s.login(s.a, user))
		s.must(owner.renew())
		ctx, cancel := context.WithTimeout(context.WithoutCancel(owner.ctx), time.Minute)
		defer cancel()
		s.must(s.b.EndSessions(ctx, user))
		s.want(user, "", s.save(owner, user, ""))
	},
	"a spared session may renew": func(s *site, user string) {
		mine, stolen := s.login(s.a, user), s.login(s.a, user)
		owner, thief := s.begin(s.b, mine), s.begin(s.b, stolen)
		s.must(s.a.EndOtherSessions(s.ctx, user, mine))
		s.wantRenewal(owner, user)
		s.wantRefusal(thief, user)
	},
	"an ended request cannot spare itself": func(s *site, user string) {
		stolen := s.login(s.a, user)
		thief := s.begin(s.b, stolen)
		s.must(s.a.EndSessions(s.ctx, user))
		for range 20 { // more than a notice lists
			s.must(s.b.EndOtherSessions(thief.ctx, user, stolen))
		}
		s.wantRefusal(thief, user)
	},
	"ending another user's sessions spares nothing": func(s *site, user string) {
		thief := s.begin(s.b, s.login(s.a, user))
		s.must(s.b.EndSessions(thief.ctx, "somebody else"))
		s.must(s.a.EndSessions(s.ctx, user))
		s.wantRefusal(thief, user)
	},
	"a login after the end may renew, also in two tabs": func(s *site, user string) {
		for range 20 {
			s.must(s.a.EndSessions(s.ctx, user))
		}
		token := s.wantRenewal(s.begin(s.b, ""), user)
		first, second := s.begin(s.a, token), s.begin(s.b, token)
		s.wantRenewal(first, user)
		s.wantRenewal(second, user)
	},
	"a login and another user's renewal overlap the end": func(s *site, user string) {
		visitor, other := s.begin(s.b, s.login(s.a, "")), s.begin(s.b, s.login(s.a, "bob"))
		s.must(s.a.EndSessions(s.ctx, user))
		s.wantRenewal(visitor, user)
		s.wantRenewal(other, "bob")
	},
	"a handler passes the context that the server has made": func(s *site, user string) {
		ctx, end := context.WithCancel(context.WithValue(s.ctx, http.LocalAddrContextKey, new(net.TCPAddr)))
		defer end()
		owner, err := s.b.begin(ctx, s.login(s.a, user))
		s.must(err)
		if c, isFiber := owner.ctx.(*fiberContext); isFiber {
			ctx = c.Context()
		}
		s.must(s.b.EndSessions(ctx, user))
		s.wantRenewal(owner, user)
	},
	"a context that requests share spares none": func(s *site, user string) {
		shared, end := context.WithCancel(s.ctx)
		defer end()
		thief, err := s.b.begin(shared, s.login(s.a, user))
		s.must(err)
		s.must(s.b.EndSessions(shared, user))
		s.wantRefusal(thief, user)
	},
}

func TestSimRenewals(t *testing.T) {
	eachKind(t, cannotMatch, func(s *site) {
		for _, name := range slices.Sorted(maps.Keys(renewalRules)) {
			s.t.Log(name)
			renewalRules[name](s, name)
		}
	})
}

func TestSimRenewalLongAfterTheEnd(t *testing.T) {
	simulate(t, kinds["gorilla"], nil, func(s *site) {
		thief := s.begin(s.b, s.login(s.a, "ada"))
		s.must(s.a.EndSessions(s.ctx, "ada"))
		time.Sleep(9 * time.Minute)
		s.wantRefusal(thief, "ada")
	})
}

// The sessions have a reserve, so other caches must not push out what keeps them ended.
func TestNoticeOutlastsAFullNode(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		node := harness.StartNodes(t, 1, func(c *cluster.Config) { c.Memory, c.MaxValue = 2<<20, 32<<10 })[0]
		at, err := kinds["gorilla"](node)
		check(t.T, err)
		s := &site{t: t.T, ctx: t.Context(), a: at, b: at, cache: harness.OpenBytes(t.T, node, cacheName)}
		thief := s.begin(at, s.login(at, "ada"))
		s.must(at.EndSessions(s.ctx, "ada"))
		pages := harness.OpenBytes(t.T, node, "pages")
		for i := range 2500 {
			s.must(pages.Set(s.ctx, fmt.Sprint(i), make([]byte, 4000)))
			_, _ = pages.Get(s.ctx, fmt.Sprint(i))
		}
		s.wantRefusal(thief, "ada")
	})
}

// Applications test with clustertest in virtual time, where no message takes any time.
func TestRenewalsAtOneInstant(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		for _, name := range []string{"scs", "gorilla", "fiber3"} {
			node := harness.StartNodes(t, 1, nil)[0]
			at, err := kinds[name](node)
			check(t.T, err)
			s := &site{t: t.T, ctx: t.Context(), a: at, b: at, cache: harness.OpenBytes(t.T, node, cacheName)}
			thief := s.begin(at, s.login(at, "ada"))
			s.must(at.EndSessions(s.ctx, "ada"))
			s.wantRefusal(thief, "ada")
			s.wantRenewal(s.begin(at, s.login(at, "ada")), "ada")
		}
	})
}

// raceRenewals ends the sessions of users whose devices keep renewing their tokens on both replicas. fault runs just before.
func (s *site) raceRenewals(users, devices int, fault func()) {
	var running sync.WaitGroup // each device ends with its session, or a few requests after the end
	var survivors, renewals atomic.Int64
	ended := make([]atomic.Bool, users)
	var tokens []string
	for i := range users * devices {
		tokens = append(tokens, s.login(s.a, fmt.Sprint("user", i%users)))
	}
	for i, token := range tokens {
		user := fmt.Sprint("user", i%users)
		running.Go(func() {
			for turn, afterEnd := i, 0; afterEnd < 2; turn++ {
				wasEnded := ended[i%users].Load()
				ctx, end := context.WithCancel(s.ctx)
				defer end()
				r, err := []store{s.a, s.b}[turn%2].begin(ctx, token)
				if err != nil {
					continue
				}
				if r.user == "" {
					return
				}
				if wasEnded {
					afterEnd++
				}
				if next, _ := renewed(r, user); next != "" { // Fiber sends its new token even with an error
					token = next
				}
				renewals.Add(1)
				time.Sleep(time.Duration(i) * time.Microsecond)
			}
			survivors.Add(1)
		})
	}
	harness.Eventually(s.t, "the devices renew their tokens", func() bool { return renewals.Load() > int64(users*devices) })
	fault()
	for i := range users {
		running.Go(func() {
			defer ended[i].Store(true)
			s.must(s.a.EndSessions(s.ctx, fmt.Sprint("user", i)))
		})
	}
	running.Wait()
	if survivors.Load() > 0 {
		s.t.Errorf("%d of %d sessions have survived", survivors.Load(), users*devices)
	}
}

func TestSimNoRenewalOutlivesTheEnd(t *testing.T) {
	eachKind(t, cannotMatch, func(s *site) { s.raceRenewals(slow.Rounds(4, 20), slow.Rounds(5, 20), func() {}) })
}

func TestSimNoRenewalOutlivesTheEndBesideAFault(t *testing.T) {
	pause := func(s *site, n *harness.SimNode, d time.Duration) {
		n.Freeze()
		time.AfterFunc(d, n.Thaw)
	}
	for name, fault := range map[string]func(*site){
		"a short pause":        func(s *site) { pause(s, s.nodes[2], 700*time.Millisecond) },
		"a long pause":         func(s *site) { pause(s, s.nodes[2], 8*time.Second) },
		"a pause of a renewer": func(s *site) { pause(s, s.nodes[1], 8*time.Second) },
		"a crash":              func(s *site) { s.Kill(s.nodes[2]) },
		"a dead host":          func(s *site) { s.Crash(true, s.nodes[2]) },
	} {
		t.Run(name, func(t *testing.T) {
			eachKind(t, cannotMatch, func(s *site) { s.raceRenewals(6, 3, func() { fault(s) }) })
		})
	}
}

// A replica that is cut off cannot take back what it has stored. Its visitor may know the token in spite of the error.
func TestSimPartitionKeepsNoRenewalOfAnEndedSession(t *testing.T) {
	eachKind(t, cannotMatch, func(s *site) {
		var thieves []*request
		for range 20 {
			thief := s.begin(s.b, s.login(s.a, "ada"))
			s.must(thief.renew())
			thieves = append(thieves, thief)
		}
		s.must(s.a.EndSessions(s.ctx, "ada"))
		var saves sync.WaitGroup
		for _, thief := range thieves { // the partition finds each save at another step
			saves.Go(func() { _, _ = thief.save("ada", "") })
			time.Sleep(250 * time.Microsecond)
		}
		s.Isolate(s.nodes[1])
		saves.Wait()
		s.Net.Heal()
		s.Agreed()
		if list, err := s.a.list(s.ctx, "ada", ""); err != nil || len(list) > 0 {
			s.t.Errorf("%d sessions have survived, error %v", len(list), err)
		}
	})
}

// The notices cost nothing where no token of a user is renewed.
func TestSimOnlyARenewalReadsANotice(t *testing.T) {
	eachKind(t, cannotMatch, func(s *site) {
		// sent returns the requests that a has sent, and its calls of other caches, which may have been served locally.
		sent := func(f func()) (requests, otherCalls uint64) {
			count := func() (requests, otherCalls uint64) {
				stats := s.nodes[0].Stats()
				for name, c := range stats.Caches {
					if name != cacheName {
						otherCalls += c.HitsOwned + c.HitsBackup + c.HitsNear + c.HitsPeer + c.Misses + c.Writes
					}
				}
				return stats.Requests["get"] + stats.Requests["set"] + stats.Requests["delete"], otherCalls
			}
			requestsBefore, callsBefore := count()
			f()
			requests, otherCalls = count()
			return requests - requestsBefore, otherCalls - callsBefore
		}
		wantAtMost := func(what string, most uint64, f func()) {
			if requests, otherCalls := sent(f); requests > most || otherCalls > 0 {
				s.t.Errorf("%s sends %d requests, want at most %d, and makes %d calls of other caches", what, requests, most, otherCalls)
			}
		}
		s.must(s.a.EndSessions(s.ctx, "ada"))
		for range 10 { // the sessions have different owners
			user, visitor := "ada", s.login(s.b, "")
			var token string
			wantAtMost("a login without a session", 1, func() { s.login(s.a, user) })
			wantAtMost("a login", 3, func() { token, _ = renewed(s.begin(s.a, visitor), user) }) // it reads, deletes and stores
			wantAtMost("a page view", 1, func() { s.view(s.a, token) })
			wantAtMost("a logout by removal", 1, func() { s.save(s.begin(s.a, token), "", "") })
			token = s.login(s.b, user)
			wantAtMost("a logout", 2, func() { s.must(s.begin(s.a, token).renew()) })
			r := s.begin(s.a, s.login(s.b, rand.Text()))
			if _, otherCalls := sent(func() { s.wantRenewal(r, r.user) }); otherCalls != 2 { // before and after it stores
				s.t.Errorf("a renewal makes %d calls of other caches", otherCalls)
			}
		}
	})
}
