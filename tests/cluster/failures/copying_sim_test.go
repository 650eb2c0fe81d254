//go:build long

package failures

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/internal/timing"
	"github.com/peercache/peercache/tests/tools/harness"
)

// hangWithData is a cluster on slow links, whose last node hangs. The others then copy slots for several failovers' time.
type hangWithData struct {
	zones          []string // one for each node
	backups, fence int
	reads          int           // a second
	backedUp       time.Duration // the failover, what the busiest link needs, and some slack
}

var (
	// So many reads ask for slots faster than a link can copy them.
	hangOfOneInThree = hangWithData{zones: make([]string, 3), backups: 1, reads: 1000, backedUp: 10 * time.Second}
	// The second node gets slots of which it has no copy, so even a read needs its slot copied.
	hangBesideSameZone = hangWithData{zones: []string{"a", "b", "b"}, backups: 1, reads: 30, backedUp: 13 * time.Second}
)

func TestSimFailoverDoesNotWaitForCopying(t *testing.T) {
	for name, hang := range map[string]hangWithData{
		"one backup":  hangOfOneInThree,
		"zones":       hangBesideSameZone,
		"fence":       {zones: make([]string, 3), backups: 1, fence: 2, reads: 100, backedUp: 10 * time.Second},
		"two backups": {zones: make([]string, 4), backups: 2, reads: 100, backedUp: 8 * time.Second},
	} {
		t.Run(name, hang.test)
	}
}

// Together these are 60 MB.
const copiedValues, copiedSize = 2500, 24_000

// start returns the nodes, and the filled cache of each.
func (h hangWithData) start(s *harness.Simulation) (nodes []*harness.SimNode, caches []*cluster.Cache[[]byte]) {
	started := 0
	s.Change = func(c *cluster.Config) {
		c.Backups, c.Fence, c.Memory = h.backups, h.fence, 256<<20
		c.Zone = h.zones[started]
		started++
	}
	nodes = s.Cluster(len(h.zones))
	s.BackedUp(h.backups)
	harness.BackupsRead(s.T, harness.OnlyNodes(nodes)...)
	caches = harness.AllPatient(harness.OpenEach(s.T, harness.OnlyNodes(nodes), "data", cluster.Options[[]byte]{}), timing.LeastWriteTimeout)
	value := make([]byte, copiedSize)
	for i := range copiedValues {
		if err := caches[i%len(caches)].Set(s.T.Context(), fmt.Sprint(i), value); err != nil {
			s.T.Fatal(err)
		}
	}
	return nodes, caches
}

func (h hangWithData) test(t *testing.T) { harness.Simulate(t, 1, simnet.LAN(), h.run) }

func (h hangWithData) run(s *harness.Simulation) {
	nodes, caches := h.start(s)
	survivors := len(nodes) - 1
	read := readingSessions(s, nodes[:survivors], 1500)
	for _, n := range nodes {
		s.Net.SetUplink(n.Host.Name(), simnet.Uplink{Bandwidth: 25e6 / 8, Queue: 20 * time.Millisecond})
	}
	begin := time.Now()
	nodes[survivors].Freeze()
	s.Drop(nodes[survivors])
	defer func() {
		for _, n := range nodes { // so they hand nothing over
			s.Kill(n)
		}
		nodes[survivors].Thaw()
	}()

	var load sync.WaitGroup
	expect := func(what string, perSecond int, from, limit time.Duration, call func(i int) error) {
		load.Go(func() {
			time.Sleep(from)
			calls := offerCalls(perSecond, 0, 3*time.Second, call)
			s.T.Logf("%s from %v on: %v", what, from, calls)
			if !calls.allDoneWithin(limit) {
				s.Errorf("%s from %v on may take %v: %v", what, from, limit, calls)
			}
		})
	}
	const writes = cache.Slots / 200 // a second; each needs its slot copied, and fewer slots are larger
	write := func(i int) error {
		return caches[i%survivors].Set(s.T.Context(), fmt.Sprint(time.Since(begin)), []byte("value"))
	}
	forOneSlot := time.Second
	if cache.Slots < 4096 {
		forOneSlot *= 2
	}
	forRead := forOneSlot
	heirsHaveCopies := h.zones[0] == ""
	if heirsHaveCopies {
		forRead = time.Second
	}
	expect("reads", h.reads, 0, timing.Default, read)
	expect("writes", writes, 0, timing.Default+min(forOneSlot, time.Duration(h.backups)*time.Second), write) // more backups share a link
	expect("reads", h.reads, 3*time.Second, forRead, func(i int) error { return read(3*h.reads + i) })
	expect("writes", writes, 3*time.Second, forOneSlot, write)
	if heirsHaveCopies {
		expect("listings", 1, 4*time.Second, time.Second, func(int) error {
			_, err := harness.KeysWithTag(s.T.Context(), caches[0], "a user")
			return err
		})
	}
	time.Sleep(2 * timing.Default)
	if stats := nodes[0].Stats(); stats.SlotsBackedUp == stats.SlotsOwned {
		s.Errorf("the copying is too short to hold up a call")
	}
	load.Wait()

	if s.T.Failed() {
		return
	}
	s.BackedUp(h.backups)
	if took := time.Since(begin); took > h.backedUp {
		s.Errorf("all slots have their backups after %v, want %v at most", took, h.backedUp)
	}
}

// The value needs the link for several times as long as the owner waits before it repeats a message.
func TestSimLateValueIsSentOnce(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		owner := onSlowLinks(s, 4, 0)[0]
		key := s.OwnedBy(owner, "c", 1)[0]
		for i := range 3 { // each would wait behind the repetitions of the last
			if err := owner.C.Set(s.T.Context(), key, make([]byte, 400_000)); err != nil {
				s.Errorf("write %d: %v", i, err)
			}
		}
	})
}
