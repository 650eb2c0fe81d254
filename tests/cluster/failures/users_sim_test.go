//go:build long

package failures

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/session"
	"github.com/peercache/peercache/tests/tools/harness"
)

// userCodec stores only the user of a session. It is cheaper than gob.
type userCodec struct{}

var _ scs.Codec = userCodec{}

func (userCodec) Encode(_ time.Time, values map[string]any) ([]byte, error) {
	return fmt.Append(nil, values["user"]), nil
}

func (userCodec) Decode(b []byte) (time.Time, map[string]any, error) {
	return time.Time{}, map[string]any{"user": string(b)}, nil
}

// accounts are the session stores of two replicas that stay, while others come and go.
type accounts struct {
	s      *harness.Simulation
	stores []*scsstore.Store // the last one has no Options.User, so it stores no tags
}

func newAccounts(s *harness.Simulation, nodes []*harness.SimNode) *accounts {
	a := &accounts{s: s}
	for i, n := range []*harness.SimNode{nodes[0], nodes[1], nodes[1]} {
		o := scsstore.Options{Name: "scs", Codec: userCodec{}}
		if i < 2 {
			o.User = scsstore.UserFunc(func(values map[string]any) string { return values["user"].(string) })
		}
		store, err := scsstore.New(n.Node, o)
		if err != nil {
			s.T.Fatal(err)
		}
		a.stores = append(a.stores, store)
	}
	return a
}

// until repeats a call while the cluster is unavailable, as a user would.
func (a *accounts) until(what string, call func() error) {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		err := call()
		if err == nil {
			return
		}
		if !errors.Is(err, cluster.ErrUnavailable) && !errors.As(err, new(*cluster.PartialError)) || time.Now().After(deadline) {
			a.s.Errorf("%s: %v", what, err)
			return
		}
	}
}

func (a *accounts) save(store int, token, user string) {
	a.until("saving "+token, func() error { return a.stores[store].Commit(token, []byte(user), time.Now().Add(time.Hour)) })
}

// saveLate is save for a session that may have ended. A store in doubt about that stores nothing, and says so.
func (a *accounts) saveLate(store int, token, user string) {
	a.until("saving "+token, func() error {
		err := a.stores[store].Commit(token, []byte(user), time.Now().Add(time.Hour))
		if token != user && errors.Is(err, cluster.ErrDeleted) {
			return nil
		}
		return err
	})
}

func (a *accounts) want(token string, want bool) {
	for _, store := range a.stores {
		a.until("reading "+token, func() error {
			_, found, err := store.Find(token)
			if err == nil && found != want {
				return fmt.Errorf("found is %v", found)
			}
			return err
		})
	}
}

// round logs a user in on three devices and ends these sessions, while requests save them and the one that stays.
func (a *accounts) round(r *rand.Rand, user string, number int) {
	var tokens []string
	for store := range a.stores {
		tokens = append(tokens, fmt.Sprint(user, "/", number, "/", store))
		a.save(store, tokens[store], user)
		a.want(tokens[store], true)
	}
	var requests sync.WaitGroup // they end with their calls
	for _, token := range append(tokens, user) {
		store, after := r.IntN(len(a.stores)), harness.Between(r, 50*time.Microsecond, 5*time.Millisecond)
		requests.Go(func() {
			time.Sleep(after)
			a.saveLate(store, token, user)
		})
	}
	requests.Go(func() { a.want(user, true) })
	store := a.stores[r.IntN(2)]
	a.until("ending", func() error { return store.EndOtherSessions(context.Background(), user, user) })
	for _, token := range tokens {
		a.want(token, false)
	}
	requests.Wait()
	for _, token := range tokens {
		a.saveLate(r.IntN(len(a.stores)), token, user)
		a.want(token, false)
	}
	a.until("listing", func() error {
		list, err := store.Sessions(context.Background(), user, user)
		if err == nil && (len(list) != 1 || !list[0].Current) {
			return fmt.Errorf("%s has %v", user, list)
		}
		return err
	})
}

// Users log out their other devices while members join, leave, crash and pause.
func TestSimEndOtherSessionsWhileMembersChange(t *testing.T) {
	harness.EachSeed(t, 1, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
			a := newAccounts(s, s.Cluster(2))
			ctx, stop := context.WithCancel(context.Background())
			var users sync.WaitGroup // they end with ctx
			defer users.Wait()
			defer stop()
			for i, user := range []string{"ada", "bob"} {
				a.save(2, user, user) // the token that stays is the user's name
				users.Go(func() {
					for r, number := rand.New(rand.NewPCG(seed, uint64(i))), 0; ctx.Err() == nil; number++ {
						a.round(r, user, number)
						time.Sleep(harness.Between(r, time.Millisecond, 300*time.Millisecond))
					}
				})
			}
			pause := func(n *harness.SimNode) {
				n.Freeze()
				time.Sleep(5 * time.Second)
				n.Thaw()
				s.Agreed()
				s.BackedUp(1)
				s.Leave(n)
			}
			for i, change := range []func(*harness.SimNode){pause, s.Kill, func(n *harness.SimNode) { s.Crash(true, n) }} {
				n := s.Join(fmt.Sprint("new", i))
				s.Agreed()
				s.BackedUp(1)
				change(n)
				s.Agreed()
				s.BackedUp(1)
			}
		})
	})
}

// The Set that follows a miss outlasts a replica that hangs, like any other.
func TestSimFillWhileAReplicaHangs(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes, ctx := s.Cluster(3), context.Background()
		s.BackedUp(1)
		c, err := session.New(nodes[0].Node, session.Options{})
		if err != nil {
			t.Fatal(err)
		}
		token := s.OwnedBy(nodes[2], session.DefaultName, 1)[0]
		if _, err := c.Get(ctx, token); !errors.Is(err, session.ErrNotFound) {
			t.Fatal(err)
		}
		nodes[2].Freeze()
		defer nodes[2].Thaw()
		if err := c.Store(ctx, session.CachedSession{Token: token, User: &session.CachedSessionUser{ID: session.NumberID(1)}}); err != nil {
			t.Error(err)
		}
	})
}

// Like a logout, one call outlasts a replica that hangs.
func TestSimEndSessionsWhileAReplicaHangs(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		s.BackedUp(1)
		a, tokens := newAccounts(s, nodes), s.OwnedBy(nodes[2], "scs", 2)
		a.save(0, tokens[0], "ada")
		a.save(2, tokens[1], "ada")
		nodes[2].Freeze()
		err := a.stores[0].EndSessions(context.Background(), "ada")
		nodes[2].Thaw()
		if err != nil {
			t.Error(err)
		}
		s.Agreed()
		for _, token := range tokens {
			a.want(token, false)
		}
	})
}

// A request has missed a session, and stores it at any moment around the call that ends it. Another one
// has missed the session that stays, which a third has stored meanwhile.
func TestSimEndOtherSessionsBesideFills(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		var all []*session.Cluster
		for _, n := range s.Cluster(2) {
			c, err := session.New(n.Node, session.Options{})
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, c)
		}
		s.Settled()
		want := func(token string, want error) {
			for _, c := range all {
				if _, _, err := c.Lookup(ctx, token); !errors.Is(err, want) {
					t.Errorf("%s: %v, want %v", token, err, want)
				}
			}
		}
		store := func(c *session.Cluster, token, user string) error {
			return c.Store(ctx, session.CachedSession{Token: token, User: &session.CachedSessionUser{ID: session.StringID(user)}})
		}
		for i := range 30 {
			user := fmt.Sprint("user", i)
			mine, other := user+"/mine", user+"/other"
			want(mine, session.ErrNotFound)
			want(other, session.ErrNotFound)
			if err := store(all[0], mine, user); err != nil {
				t.Fatal(err)
			}
			var requests sync.WaitGroup // they end with their calls
			for _, token := range []string{mine, other} {
				requests.Go(func() {
					time.Sleep(time.Duration(i) * 300 * time.Microsecond)
					if err := store(all[1], token, user); err != nil && (token == mine || !errors.Is(err, cluster.ErrDeleted)) {
						t.Errorf("%s: %v", token, err)
					}
					want(mine, nil)
				})
			}
			if err := all[0].EndOtherSessions(ctx, user, mine); err != nil {
				t.Fatal(err)
			}
			requests.Wait()
			want(mine, nil)
			want(other, session.ErrNotFound)
		}
	})
}
