//go:build long

package patience

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/base/miss"
)

func TestSimUnfinishedDeleteSparesLaterWrite(t *testing.T) { eachSeed(t, five, ownerPausesInDeletes) }

func ownerPausesInDeletes(tr *trial) {
	ownerFailsInDeletes(tr, func() { tr.pause(0) }, 7*time.Second)
}

func TestSimUnfinishedDeleteBelowTheFence(t *testing.T) {
	eachSeed(t, shape{nodes: 5, backups: 1, fence: 3}, func(tr *trial) {
		ownerFailsInDeletes(tr, func() { tr.Isolate(tr.nodes[0]) }, 25*time.Second)
	})
}

// Two deletions wait for a paused reader when their owner falls silent too. One caller gives up. The other
// gets through to the next owner, and stores a new value.
func ownerFailsInDeletes(tr *trial, fail func(), lasts time.Duration) {
	ctx, c := context.Background(), tr.caches[2]
	keys := slices.DeleteFunc(tr.OwnedBy(tr.nodes[0], "ledger", 60), func(key string) bool {
		return tr.nodes[0].Where("ledger", key).Backups[0] != "n5"
	})
	abandoned, rewritten := keys[0], keys[1]
	for _, key := range keys[:2] {
		tr.must(c.Set(ctx, key, "old"))
		_, err := tr.caches[1].Get(ctx, key)
		tr.must(err)
	}
	tr.pause(1)
	time.AfterFunc(500*ms, fail)
	short, cancel := context.WithTimeout(ctx, 300*ms)
	defer cancel()
	if c.Delete(short, abandoned) == nil {
		tr.Errorf("a deletion has not waited for the reader")
	}
	tr.must(c.Delete(ctx, rewritten))
	tr.must(c.Set(ctx, rewritten, "new"))
	tr.resume(1)
	time.Sleep(lasts) // until the deadline of the second deletion is over too
	tr.resume(0)
	tr.Net.Heal()
	tr.Settled()
	time.Sleep(recovery)
	if value, err := c.Get(ctx, rewritten); value != "new" {
		tr.Errorf("the later write is %q, %v", value, err)
	}
	if value, err := c.Get(ctx, abandoned); !miss.Is(err) {
		tr.Errorf("the deletion has not gone on: %q, %v", value, err)
	}
}
