//go:build long

package usersessions_test

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/internal/usersessions"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// site is an application on two replicas, a and b. A third node only keeps entries.
type site struct {
	*harness.Simulation
	t     *testing.T
	ctx   context.Context
	nodes []*harness.SimNode
	a, b  store
	cache *cluster.Cache[[]byte] // of b's node
	gate  *gate                  // of b's node
}

func simulate(t *testing.T, open kind, change func(*cluster.Config), f func(*site)) {
	harness.Simulate(t, 1, simnet.LAN(), func(simulation *harness.Simulation) {
		s := &site{Simulation: simulation, t: t, ctx: context.Background(), gate: new(gate)}
		s.Quiet, s.Change = true, func(c *cluster.Config) {
			if c.Name == "n2" {
				c.Observer = s.gate
			}
			if change != nil {
				change(c)
			}
		}
		s.nodes = s.Cluster(3)
		var errA, errB error
		s.a, errA = open(s.nodes[0].Node)
		s.b, errB = open(s.nodes[1].Node)
		s.must(errors.Join(errA, errB))
		s.cache = harness.OpenBytes(t, s.nodes[1].Node, cacheName)
		s.BackedUp(1)
		time.Sleep(8 * time.Second) // the leases of earlier owners end
		f(s)
	})
}

// eachKind runs f with each kind of store, except for some.
func eachKind(t *testing.T, except []string, f func(*site)) {
	for name, open := range kinds {
		if !slices.Contains(except, name) {
			t.Run(name, func(t *testing.T) { simulate(t, open, nil, f) })
		}
	}
}

func (s *site) must(err error) {
	if s.t.Helper(); err != nil {
		s.t.Errorf("unexpected error: %v", err)
	}
}

func (s *site) begin(at store, token string) *request {
	s.t.Helper()
	ctx, end := context.WithCancel(s.ctx) // each request has its own, as with net/http
	r, err := at.begin(ctx, token)
	if s.must(err); r == nil {
		r = &request{save: func(string, string) (string, error) { return "", err }}
	}
	save := r.save
	r.save = func(user, cart string) (string, error) {
		defer end()
		return save(user, cart)
	}
	return r
}

func (s *site) save(r *request, user, cart string) string {
	s.t.Helper()
	token, err := r.save(user, cart)
	s.must(err)
	return token
}

func (s *site) login(at store, user string) string { return s.save(s.begin(at, ""), user, "") }

// loginAt returns a session that the third node owns.
func (s *site) loginAt(user string) string {
	for {
		if token := s.login(s.a, user); s.nodes[0].Where(cacheName, token).Owner == s.nodes[2].Name() {
			return token
		}
	}
}

func (s *site) want(user, cart string, tokens ...string) {
	s.t.Helper()
	for _, token := range tokens {
		for _, at := range []store{s.a, s.b} {
			if r := s.begin(at, token); r.user != user || r.cart != cart {
				s.t.Errorf("a request finds %q with %q, want %q with %q", r.user, r.cart, user, cart)
			}
		}
	}
}

// saveLate saves a session that has ended. The stores differ in whether they return that refusal.
func (s *site) saveLate(r *request, token string) {
	s.t.Helper()
	before := s.cache.Stats()
	_, _ = r.save("ada", "late")
	if after := s.cache.Stats(); after.RefusedDeleted+after.RefusedInDoubt != before.RefusedDeleted+before.RefusedInDoubt+1 {
		s.t.Errorf("one refusal should be counted: before %+v, after %+v", before, after)
	}
	s.want("", "", token)
}

// viewDuringHang freezes the third node, and changes a session. Meanwhile both replicas view that session,
// and the others run.
func (s *site) viewDuringHang(token string, others ...func()) {
	r := s.begin(s.b, token)
	s.nodes[2].Freeze()
	defer s.nodes[2].Thaw()
	var requests sync.WaitGroup
	requests.Go(func() { s.save(r, "ada", "tea") })
	time.Sleep(100 * time.Millisecond) // the write has come as far as it can
	for _, at := range []store{s.a, s.b} {
		requests.Go(func() {
			if view := s.begin(at, token); view.user != "ada" {
				s.t.Errorf("a page view finds the user %q", view.user)
			}
		})
	}
	for _, other := range others {
		requests.Go(other)
	}
	requests.Wait()
}

// rules hold for all three stores.
var rules = map[string]func(*site){
	"the last write wins": func(s *site) {
		token := s.login(s.a, "ada")
		first, second := s.begin(s.a, token), s.begin(s.b, token)
		s.save(first, "ada", "tea")
		s.save(second, "ada", "milk")
		s.want("ada", "milk", token)
	},
	"a slow request after a logout": func(s *site) {
		token := s.login(s.a, "ada")
		slow := s.begin(s.b, token)
		s.must(s.a.logout(s.ctx, token))
		s.saveLate(slow, token)
	},
	"a slow request after its session has expired and all were ended": func(s *site) {
		token := s.login(s.a, "eve")
		s.save(s.begin(s.a, token), "ada", "")
		slow := s.begin(s.b, token)
		s.must(s.cache.Touch(s.ctx, token, 1))
		s.must(s.a.EndSessions(s.ctx, "ada"))
		s.saveLate(slow, token)
		s.want("ada", "", s.login(s.b, "ada"))
	},
	"list and end": func(s *site) {
		first, second, mine, other := s.login(s.a, "kim"), s.login(s.b, "kim"), s.login(s.a, "kim"), s.login(s.b, "bob")
		s.want("kim", "", first, second, mine)
		list, err := s.b.list(s.ctx, "kim", first)
		var firstID string
		for id, current := range list {
			if current {
				firstID += id
			}
		}
		if err != nil || len(list) != 3 || strings.Contains(firstID, first) {
			s.t.Errorf("listed %v, error %v", list, err)
		}
		s.must(s.b.EndSession(s.ctx, "bob", firstID))
		s.want("kim", "", first)
		s.must(s.b.EndSession(s.ctx, "kim", firstID))
		s.want("", "", first)
		s.want("kim", "", second, mine)
		s.must(s.a.EndOtherSessions(s.ctx, "kim", mine))
		s.want("", "", second)
		s.save(s.begin(s.b, mine), "kim", "tea")
		s.want("kim", "tea", mine)
		s.must(s.a.EndSessions(s.ctx, "kim"))
		s.want("", "", mine)
		s.want("kim", "", s.login(s.b, "kim"))
		s.want("bob", "", other)
	},
	"a client that does not wait still logs out": func(s *site) {
		gone, cancel := context.WithCancel(s.ctx)
		cancel()
		first, second := s.login(s.a, "lee"), s.login(s.a, "lee")
		s.must(s.b.logout(gone, first))
		s.want("", "", first)
		s.must(s.b.EndSessions(gone, "lee"))
		s.want("", "", second)
		late, cancel := context.WithDeadline(s.ctx, time.Now())
		defer cancel()
		if err := s.a.EndSessions(late, "lee"); !errors.Is(err, context.DeadlineExceeded) {
			s.t.Errorf("after the deadline: %v", err)
		}
	},
	"the user is empty": func(s *site) {
		_, err := s.a.list(s.ctx, "", "")
		for _, err := range []error{err, s.a.EndSessions(s.ctx, ""), s.a.EndOtherSessions(s.ctx, "", "t"), s.a.EndSession(s.ctx, "", "id")} {
			if !errors.Is(err, usersessions.ErrNoUser) {
				s.t.Errorf("error %v", err)
			}
		}
	},
	"only the end of a session ends a wait": func(s *site) {
		token, ended := s.login(s.a, "ada"), make(chan error, 1)
		go func() { ended <- s.b.waitEnd(s.ctx, token) }() // ends with the logout
		for _, cart := range []string{"tea", "milk"} {
			s.save(s.begin(s.a, token), "ada", cart)
			if time.Sleep(time.Second); len(ended) > 0 {
				s.t.Error("WaitEnd has returned for a session that lives")
			}
		}
		s.must(s.a.logout(s.ctx, token))
		s.must(<-ended)
	},
}

// faults leave the cluster changed, so each gets its own.
var faults = map[string]func(*site){
	"a slow request after a clear": func(s *site) {
		token := s.login(s.a, "ada")
		slow := s.begin(s.b, token)
		s.must(s.cache.Clear(s.ctx))
		s.saveLate(slow, token)
	},
	"a change while the owner hangs": func(s *site) {
		token := s.loginAt("ada")
		r := s.begin(s.b, token)
		s.nodes[2].Freeze()
		defer s.nodes[2].Thaw()
		s.save(r, "ada", "tea")
		s.want("ada", "tea", token)
	},
	"page views while the owner hangs": func(s *site) {
		changed, ended := s.loginAt("ada"), s.loginAt("bob")
		s.must(s.a.logout(s.ctx, ended))
		keys := s.OwnedBy(s.nodes[2], cacheName, 2)
		expired, unknown := keys[0], keys[1]
		raw := harness.OpenBytes(s.T, s.nodes[0].Node, cacheName)
		s.must(raw.Set(s.ctx, expired, []byte("{}"), cluster.TTL(time.Millisecond))) // no backup is sure of that miss
		s.viewDuringHang(changed, func() {
			hurried, cancel := context.WithTimeout(s.ctx, 1200*time.Millisecond)
			defer cancel()
			began := time.Now()
			if _, err := s.a.begin(hurried, expired); !errors.Is(err, cluster.ErrUnavailable) || time.Since(began) > 1200*time.Millisecond {
				s.t.Errorf("a request that has 1.2 s ends after %v: %v", time.Since(began), err)
			}
		}, func() { s.want("", "", ended) }, func() { s.want("", "", unknown) }, func() { s.want("", "", expired) })
	},
	"page views while the backup hangs": func(s *site) {
		s.viewDuringHang(s.loginBackedUp("ada"))
	},
	"a closed node": func(s *site) {
		token := s.login(s.a, "ada")
		r := s.begin(s.b, token)
		s.Kill(s.nodes[1])
		_ = s.nodes[1].Close() // its network is gone
		_, find := s.b.begin(s.ctx, token)
		_, save := r.save("ada", "")
		for i, err := range []error{find, save, s.b.logout(s.ctx, token), s.b.waitEnd(s.ctx, token), s.b.EndSessions(s.ctx, "ada")} {
			if !errors.Is(err, cluster.ErrClosed) {
				s.t.Errorf("call %d: %v", i, err)
			}
		}
	},
}

func shortNearCopies(c *cluster.Config) { c.NearTTL = harness.NearTTL }

func changeIsOneRequest(s *site) {
	token := s.loginAt("ada")
	for slices.Contains(node.Of(s.nodes[0]).Holders(s.nodes[0].Where(cacheName, token).Slot), "n1") { // a backup would hide a read
		token = s.loginAt("ada")
	}
	r := s.begin(s.a, token)
	time.Sleep(10 * time.Second) // its near copy ends
	before := s.nodes[0].Stats().Requests
	if path.Base(s.t.Name()) == "fiber2" { // it passes no context, so only a read tells a change from an extension
		before["get"]++
	}
	s.save(r, "ada", "tea")
	if after := s.nodes[0].Stats().Requests; after["set"] != before["set"]+1 || after["get"] != before["get"] {
		s.t.Errorf("requests before %v, after %v", before, after)
	}
}

func play(t *testing.T, open kind, rules, faults map[string]func(*site)) {
	simulate(t, open, nil, func(s *site) {
		for _, name := range slices.Sorted(maps.Keys(rules)) {
			t.Log(name)
			rules[name](s)
		}
	})
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			simulate(t, open, nil, fault)
		})
	}
}

func TestSimAllStores(t *testing.T) {
	for name, open := range kinds {
		t.Run(name, func(t *testing.T) {
			play(t, open, rules, faults)
			simulate(t, open, shortNearCopies, changeIsOneRequest)
		})
	}
}
