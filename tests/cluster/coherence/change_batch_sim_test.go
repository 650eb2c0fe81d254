//go:build long

package coherence

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// These tests are about the batch in which a Change writes the marks of its keys.

func commitNothing(context.Context) error { return nil }

func (x *story) begin(n *cluster.Node, c *cluster.Cache[int], keys ...string) *cluster.PendingChange {
	x.T.Helper()
	change, err := n.BeginChange(x.ctx, c.ForKeys(keys...))
	if err != nil {
		x.T.Fatal(err)
	}
	return change
}

// stepCounter counts the steps of one kind and name.
type stepCounter struct {
	kind  cluster.StepKind
	name  string
	count atomic.Int64
}

func (c *stepCounter) Begin(ctx context.Context, s *cluster.Step) (context.Context, func(error)) {
	if s.Kind == c.kind && (c.name == "" || s.Name == c.name) {
		c.count.Add(1)
	}
	return ctx, nil
}

// withClient runs f with a client, which holds nothing, so that each step takes a round trip.
func withClient(t *testing.T, observer cluster.Observer, f func(x *story, client *cluster.Node, rows *cluster.Cache[int])) {
	harness.Simulate(t, 1, simnet.Link{Latency: roundTrip / 2}, func(s *harness.Simulation) {
		x := newStory(s)
		x.Settled()
		client, err := x.TryClient(x.Host(), "client", x.Addrs(), func(c *cluster.Config) { c.Observer = observer })
		if err != nil {
			x.T.Fatal(err)
		}
		rows := harness.Open(x.T, client.Node, "rows", x.db.listOptions(changeTimeout))
		if err := rows.Change(x.ctx, commitNothing, numberedKeys(20)...); err != nil { // it connects to all members
			x.T.Fatal(err)
		}
		f(x, client.Node, rows)
	})
}

// Each key takes two writes of its mark and two deletions. The reads take one request to each owner.
func TestSimMarksAreReadTogetherAndOnce(t *testing.T) {
	requests := &stepCounter{kind: cluster.StepRequest}
	withClient(t, requests, func(x *story, _ *cluster.Node, rows *cluster.Cache[int]) {
		keys := numberedKeys(60)[30:]
		before := requests.count.Load()
		if err := rows.Change(x.ctx, commitNothing, keys...); err != nil {
			x.Errorf("Change: %v", err)
		}
		if got, most := requests.count.Load()-before, int64(4*len(keys)+len(x.nodes)); got > most {
			x.Errorf("a Change of %d keys takes %d requests, want at most %d", len(keys), got, most)
		}
	})
}

// A write that guesses the entry, from nothing or from an earlier write, would fail and need further round trips.
func TestSimMarksOfOthersCostNoRoundTrip(t *testing.T) {
	withClient(t, nil, func(x *story, client *cluster.Node, rows *cluster.Cache[int]) {
		own := x.begin(client, rows, "hot")
		defer x.begin(x.nodes[0].Node, x.rows[0], "hot").Rollback()
		begun := time.Now()
		err := own.Commit(x.ctx, func(context.Context) error { // a client marks again
			if took := time.Since(begun); took > 5*roundTrip {
				x.Errorf("a second marking takes %d round trips", took/roundTrip)
			}
			return nil
		})
		if err != nil {
			x.Errorf("Commit: %v", err)
		}
		if took := x.timeBeforeCommit(client, func() {}, rows.ForKeys("hot")); took > 5*roundTrip {
			x.Errorf("a marked key takes %d round trips", took/roundTrip)
		}
	})
}

// The entry of the tags is in no batch, and must not wait for that of the keys.
func TestSimTagsAreMarkedBesideKeys(t *testing.T) {
	withClient(t, nil, func(x *story, client *cluster.Node, rows *cluster.Cache[int]) {
		if took := x.timeBeforeCommit(client, func() {}, rows.ForKeys("a", "b"), rows.ForTags("t")); took > 6*roundTrip {
			x.Errorf("keys and a tag take %d round trips", took/roundTrip)
		}
	})
}

// The release of one Change depends on the version that it has written, so it must not undo a later mark.
func TestSimReleaseSparesALaterMark(t *testing.T) {
	withClient(t, nil, func(x *story, _ *cluster.Node, rows *cluster.Cache[int]) {
		isCached := func() bool {
			x.expectCurrent("k", x.rows[1])
			before := x.rows[1].Stats().Loads
			x.expectCurrent("k", x.rows[1])
			return x.rows[1].Stats().Loads == before
		}
		var later *cluster.PendingChange
		x.during(rows, func() { later = x.begin(x.nodes[0].Node, x.rows[0], "k") }, "k")
		if isCached() {
			x.Errorf("the key is cached during the later change")
		}
		later.Rollback()
		if !isCached() {
			x.Errorf("a mark has stayed after both changes")
		}
	})
}

// Only Edit combines the callers of an entry.
func TestSimChangesOfOneKeyShareTheirWrites(t *testing.T) {
	const changes = 200
	sets := &stepCounter{kind: cluster.StepCall, name: "set"}
	withClient(t, sets, func(x *story, _ *cluster.Node, rows *cluster.Cache[int]) {
		before := sets.count.Load()
		var writers sync.WaitGroup
		for range changes {
			writers.Go(func() { x.during(rows, func() {}, "hot") })
		}
		writers.Wait()
		got := sets.count.Load() - before
		x.T.Logf("%d writes", got)
		if got > changes/10 {
			x.Errorf("%d changes of one key have written its marks %d times", changes, got)
		}
	})
}

// A batch asks for no permit. A writer that is near the owner of the marks would win each race against a far one.
func TestSimFarWriterIsNotStarved(t *testing.T) {
	harness.Simulate(t, 1, simnet.Link{Latency: roundTrip / 2}, func(s *harness.Simulation) {
		x := newStory(s)
		x.Settled()
		far := len(x.nodes) - 1
		x.MoveAway(x.nodes[far], 10*roundTrip)
		for _, key := range numberedKeys(12) { // each node owns the marks of some
			var near sync.WaitGroup
			var isOver atomic.Bool
			near.Go(func() {
				for end := time.Now().Add(changeTimeout); !isOver.Load() && time.Now().Before(end); {
					x.during(x.rows[0], func() {}, key)
				}
			})
			took := x.timeBeforeCommit(x.nodes[far].Node, func() {}, x.rows[far].ForKeys(key))
			isOver.Store(true)
			near.Wait()
			if took > changeTimeout/2 {
				x.Errorf("%s: the far writer has waited for %v", key, took)
			}
		}
	})
}

// The answers to a release get lost with the owner that hangs. The next owner refuses it, because a later mark has
// changed the version. That does not show whether the first attempt has taken effect.
func TestSimReleaseOutlastsAFailover(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		x := newStory(s)
		x.Settled()
		rows, keys := x.open("lasting", x.db.listOptions(time.Minute))[0], numberedKeys(20)
		earlier, later := x.begin(x.nodes[0].Node, rows, keys...), x.begin(x.nodes[0].Node, rows, keys...)
		x.Crash(true, x.nodes[3])
		earlier.Rollback()
		time.Sleep(4 * cluster.DefaultFailover)
		later.Rollback()
		x.readAll(rows, keys)
		if marked := rows.Stats().LoadsMarked; marked > 0 {
			x.Errorf("%d marks have stayed", marked)
		}
	})
}

func TestSimReleaseThatTimesOutIsCounted(t *testing.T) {
	withClient(t, nil, func(x *story, client *cluster.Node, rows *cluster.Cache[int]) {
		change := x.begin(client, rows, "k")
		for _, n := range x.nodes {
			n.Freeze()
			defer n.Thaw()
		}
		change.Rollback()
		time.Sleep(time.Minute)
		marks := client.Stats().Caches[marksCache]
		if marks.FailedWrites+marks.FailedReads != 1 {
			x.Errorf("%d failed writes and %d failed reads are counted, want one in all", marks.FailedWrites, marks.FailedReads)
		}
	})
}
