//go:build long

package failures

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/internal/timing"
	"github.com/peercache/peercache/tests/tools/harness"
)

// slowHandoff is a change of the members whose handoff outlasts every lease. The links are slow, and
// the nodes change their state without copying ahead, as when there is no time left for that.
type slowHandoff struct {
	from, to, backups int
}

var largeHandoff = flag.Bool("handoff.large", false, "also simulate the handoff from 24 nodes to 3")

var (
	slowJoin  = slowHandoff{from: 3, to: 4, backups: 1}
	slowLeave = slowHandoff{from: 6, to: 2, backups: 1}
)

func TestSimReadsGoOnDuringAHandoff(t *testing.T) {
	t.Run("join", slowJoin.test)
	t.Run("leave", slowLeave.test)
	t.Run("no backups", slowHandoff{from: 3, to: 2, backups: -1}.test)
	t.Run("24 to 3", func(t *testing.T) {
		if !*largeHandoff {
			t.Skip("takes long: -handoff.large")
		}
		slowHandoff{from: 24, to: 3, backups: 1}.test(t)
	})
}

func (h slowHandoff) test(t *testing.T) { harness.Simulate(t, 1, simnet.LAN(), h.run) }

const movedKeys = 500

func (h slowHandoff) run(s *harness.Simulation) {
	s.Change = func(c *cluster.Config) { c.Backups, c.Memory, c.NearTTL = h.backups, 256<<20, -1 }
	nodes := s.Cluster(h.from)
	s.BackedUp(max(h.backups, 0))
	keys := harness.FillCache(s.T, nodes[0].C, movedKeys)
	for i := range 600 { // each makes its slot too large for a sync to carry
		if err := nodes[0].C.Set(s.T.Context(), fmt.Sprint("ballast", i), make([]byte, 66_000)); err != nil {
			s.T.Fatal(err)
		}
	}
	client := s.StartOn(s.Host(), "client", s.Addrs(), func(c *cluster.Config) { c.Client = true })
	defer client.Close()
	harness.WaitActive(s.T, client.Node)
	reads := readsOf(s, []*harness.SimNode{nodes[0], nodes[1], client}, keys)
	for _, n := range nodes {
		s.Net.SetUplink(n.Host.Name(), simnet.Uplink{Bandwidth: 16e6 / 8, Queue: 20 * time.Millisecond})
	}
	if h.from-h.to > 20 { // the takes of so many tables can fill a link for longer than a loader waits
		delete(reads, "GetOrLoad")
	}

	var load sync.WaitGroup
	for what, read := range reads {
		load.Go(func() {
			calls := offerCalls(20, 0, 6*time.Second, read)
			s.T.Logf("%s: %v", what, calls)
			if !calls.allDoneWithin(time.Second) {
				s.Errorf("%s: %v", what, calls)
			}
		})
	}
	if h.to > h.from {
		joiner := s.StartOn(s.Host(), "joiner", s.Addrs(), nil)
		s.Use(joiner)
		time.Sleep(500 * time.Millisecond) // it has copied a small part by then
		node.Of(joiner.Node).Steps.Advance(roster.Active)
	}
	for _, n := range nodes[min(h.to, h.from):] {
		node.Of(n.Node).Steps.Advance(roster.Leaving)
		load.Go(func() { s.Leave(n) })
	}
	begin := time.Now()
	time.Sleep(100 * time.Millisecond)
	s.Agreed()
	s.T.Logf("the handoff took %v", time.Since(begin))
	load.Wait()
	harness.CheckAll(s.T, nodes[0].C, keys)
}

// readsOf returns each kind of read. They take turns at the nodes.
func readsOf(s *harness.Simulation, nodes []*harness.SimNode, keys []string) map[string]func(i int) error {
	ctx := s.T.Context()
	at := func(i int) *cluster.Cache[[]byte] { return nodes[i%len(nodes)].C }
	key := func(i int) string { return keys[i%len(keys)] }
	return map[string]func(int) error{
		"Find": readingSessions(s, nodes, movedKeys),
		"Get": func(i int) error {
			_, err := at(i).Get(ctx, key(i))
			return err
		},
		"a miss": func(i int) error {
			_, err := at(i).Get(ctx, fmt.Sprint("absent", i))
			if errors.Is(err, cluster.ErrNotFound) && !errors.Is(err, cluster.ErrUnavailable) {
				return nil
			}
			return fmt.Errorf("no miss: %w", err)
		},
		"GetOrLoad": func(i int) error {
			_, err := at(i).GetOrLoad(ctx, key(200+i), func(context.Context) ([]byte, error) { return nil, errors.New("the loader has run") })
			return err
		},
		"GetMany": func(i int) error {
			values, err := at(i).GetMany(ctx, []string{key(3 * i), key(3*i + 1), key(3*i + 2), "absent"})
			if err == nil && len(values) != 3 {
				return cluster.ErrNotFound
			}
			return err
		},
	}
}

// Many new owners lack their slots, or have to merge them.
func TestSimListingsDoNotWaitForCopying(t *testing.T) {
	t.Run("zones", listingsWithZones)
	t.Run("unequal copies", func(t *testing.T) { listingsAfterHang(t, hangWithData{zones: make([]string, 4), backups: 2}) })
}

func listingsWithZones(t *testing.T) {
	listingsAfterHang(t, hangWithData{zones: []string{"a", "a", "b", "b"}, backups: 1})
}

func listingsAfterHang(t *testing.T, h hangWithData) {
	const users, sessionsOfEach = 200, 2
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		ctx := s.T.Context()
		nodes, _ := h.start(s)
		harness.FillCache(s.T, nodes[0].C, movedKeys)
		store := newAccounts(s, nodes).stores[0]
		var err error
		for i := 0; i < users*sessionsOfEach && err == nil; i++ {
			err = store.Commit(fmt.Sprint("token", i), fmt.Append(nil, i%users), time.Now().Add(time.Hour))
		}
		if err != nil {
			s.T.Fatal(err)
		}
		for i, n := range nodes {
			s.Net.SetUplink(n.Host.Name(), simnet.Uplink{Bandwidth: 25e6 / 8, Queue: 20 * time.Millisecond})
			parts := node.Of(n.Node)
			for key := i; key < copiedValues && h.backups > 1; key += len(nodes) { // as if each had evicted other values
				parts.Store.Drop(parts.Caches.Get("data").Ref(fmt.Sprint(key)), cache.OwnedOnly)
			}
		}
		s.Crash(true, nodes[3])
		time.Sleep(timing.Default + time.Second)

		var load sync.WaitGroup
		expect := func(what string, want int, within time.Duration, count func(i int) (int, error)) {
			load.Go(func() {
				calls := offerCalls(1, 0, 3*time.Second, func(i int) error {
					got, err := count(i)
					if err == nil && got != want {
						return fmt.Errorf("the result is %d, want %d", got, want)
					}
					return err
				})
				t.Logf("%s: %v", what, calls)
				if !calls.allDoneWithin(within) {
					s.Errorf("%s: %v", what, calls)
				}
			})
		}
		expect("Keys", movedKeys, 3*time.Second, func(i int) (count int, err error) {
			for _, err = range nodes[i].C.Keys(ctx) {
				count++
			}
			return count, err
		})
		expect("CountKeys", movedKeys, 3*time.Second, func(i int) (int, error) {
			counts, err := nodes[i].CountKeys(ctx, nodes[i].C.Name())
			if err != nil {
				return 0, err
			}
			return counts[0].Keys, nil
		})
		// EndSessions writes three times in a row: a notice, the deletions, and the notice again. Each waits for its slot.
		expect("sessions after EndSessions", 0, 5*time.Second, func(user int) (left int, err error) {
			err = store.EndSessions(ctx, fmt.Sprint(user))
			for i := range sessionsOfEach {
				if _, found, _ := store.Find(fmt.Sprint("token", user+i*users)); found {
					left++
				}
			}
			return left, err
		})
		load.Wait()
		for _, n := range nodes[:3] { // so they hand nothing over
			s.Kill(n)
		}
	})
}

// The caller is far from the giver, which therefore lists long after the new owner, and has freed further slots by then.
func TestSimListingFindsKeysThatMove(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = harness.Backups(0)
		nodes := s.Cluster(2)
		harness.FillCache(s.T, nodes[0].C, movedKeys)
		client := s.StartOn(s.Host(), "client", s.Addrs(), func(c *cluster.Config) { c.Client = true })
		defer client.Close()
		harness.WaitActive(s.T, client.Node)
		s.MoveAway(nodes[1], 20*time.Millisecond)
		s.Net.SetLink(client.Host.Name(), nodes[1].Host.Name(), simnet.Link{Latency: 150 * time.Millisecond})
		node.Of(nodes[1].Node).Steps.Advance(roster.Leaving)
		offerCalls(20, 0, time.Second, func(int) error {
			keys, next, err := client.C.KeysPage(s.T.Context(), 0, 2*movedKeys)
			if err == nil && next == 0 && len(keys) != movedKeys {
				s.Errorf("%d keys are listed, want %d", len(keys), movedKeys)
			}
			return err
		})
	})
}

// A node without a quorum leaves while its roster withholds the table, so its slots stay as they are.
func TestSimNodeThatHasLeftAnswersNothing(t *testing.T) {
	for slots, state := range map[string]roster.State{"active": roster.Active, "frozen": roster.Leaving} {
		t.Run(slots, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				ctx, nodes := s.T.Context(), s.Cluster(3)
				s.BackedUp(1)
				key := s.OwnedBy(nodes[0], "c", 1)[0]
				err := nodes[0].C.Set(ctx, key, []byte("old"))
				time.Sleep(2 * time.Second) // all members count towards the quorum by then
				s.Isolate(nodes[0])
				defer s.Kill(nodes[0])
				parts := node.Of(nodes[0].Node)
				parts.Steps.Advance(state)
				time.Sleep(3 * timing.Default)
				if err = errors.Join(err, nodes[1].C.Set(ctx, key, []byte("new"))); err != nil {
					s.T.Fatal(err)
				}
				parts.Members.Update(func(r *roster.Roster, now time.Duration) { r.Paused(1, now, now) })
				parts.Steps.Advance(roster.Left)
				if value, err := nodes[0].C.Get(ctx, key); !errors.Is(err, cluster.ErrUnavailable) {
					s.Errorf("Get returns %q, %v", value, err)
				}
			})
		})
	}
}
