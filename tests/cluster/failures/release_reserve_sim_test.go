//go:build long

package failures

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimEndOfExtraBackupsEvictsNoSession(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), extrasEndOnAFullNode)
}

// The old replica's reserve holds its own share of the sessions, but not the extra backups too.
// These end with the first minute, and new pages arrive before their owners have freed them.
func extrasEndOnAFullNode(s *harness.Simulation) {
	const count, size = 650, 8 << 10
	old := s.JoinWith(s.Host(), "old", func(c *cluster.Config) { c.Memory = 8 << 20 })
	sessions, errSessions := harness.NewCache(old.Node, "sessions", cluster.Options[[]byte]{Reserve: 0.5})
	pages, errPages := harness.NewCache(old.Node, "pages", cluster.Options[[]byte]{
		Load: func(context.Context, string) ([]byte, error) { return make([]byte, 4*size), nil },
	})
	if errSessions != nil || errPages != nil {
		s.T.Fatal(errSessions, errPages)
	}
	load := loaderOfOwnKeys(s, old, pages)
	load(1) // the store learns of a loader within a second of its first use
	time.Sleep(roster.NewFor)
	r := release{s, []*harness.SimNode{old}}
	minuteEnds := time.Now().Add(roster.NewFor)
	r.add(2) // so all extra backups end at once
	for i := range count {
		if err := sessions.Set(s.T.Context(), harness.Kept(i), make([]byte, size)); err != nil {
			s.T.Fatal(err)
		}
	}
	load(200)
	if used := sessions.Stats().Bytes; used <= old.Stats().Store.Budget/2 || pages.Stats().Evictions == 0 {
		s.Errorf("the sessions use only %d bytes, or the replica is not full", used)
	}

	time.Sleep(time.Until(minuteEnds))
	load(400)
	harness.Eventually(s.T, "all extra backups are freed", func() bool { return r.extraBackups() == 0 && old.Stats().SlotsHeld == slotsOf(old) })
	if evicted := sessions.Stats().Evictions; evicted > 0 {
		s.Errorf("%d sessions were evicted", evicted)
	}
}

// loaderOfOwnKeys returns a function that loads a stream of new keys. The node owns them, because it would evict backups first.
func loaderOfOwnKeys(s *harness.Simulation, n *harness.SimNode, pages *cluster.Cache[[]byte]) func(count int) {
	next := 0
	return func(count int) {
		var loading sync.WaitGroup
		for ; count > 0; next++ {
			key := fmt.Sprint(next)
			if n.Where(pages.Name(), key).Owner != n.Name() {
				continue
			}
			count--
			time.Sleep(250 * time.Microsecond) // an owner frees an ended backup in about 2 ms
			loading.Go(func() {
				if _, err := pages.Get(s.T.Context(), key); err != nil {
					s.Errorf("loading: %v", err)
				}
			})
		}
		loading.Wait()
	}
}
