//go:build long

package coherence

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// These are the stories of changeStories that concern Options.SourceLag.

const standbyLag = 3 * changeTimeout

// lagBy gives the source a standby, and waits until the nodes are old enough to read that.
func (x *story) lagBy(lag time.Duration) {
	x.db.lag = lag
	time.Sleep(lag)
}

func noReadIsBehindAStandby(x *story) {
	x.lagBy(standbyLag)
	for _, o := range []cluster.Options[int]{x.db.listOptions(changeTimeout), x.db.keyTagOptions(changeTimeout)} {
		x.rows = x.open("rows", o)
		for kind, target := range x.targetsOf("k") {
			// loadAt reads a key that is not cached, and checks where the query has gone.
			loadAt := func(after time.Duration, primary bool) {
				time.Sleep(after)
				_ = x.rows[0].Delete(x.ctx, "k")
				before := x.db.atPrimary.Load()
				x.expectCurrent("k", x.rows...)
				if got := x.db.atPrimary.Load() > before; got != primary {
					x.Errorf("target %d: after %v, ChangedLately is %t", kind, after, got)
				}
			}
			x.changing(func() { x.commitBetweenReads("k") }, target)
			if !x.isCached("k") {
				x.Errorf("target %d: just after the Change, the key is not cached", kind)
			}
			loadAt(standbyLag-100*time.Millisecond, true)
			loadAt(100*time.Millisecond, false)

			_ = x.nodes[0].Change(x.ctx, failCommit, target) // as if its writer had died
			time.Sleep(changeTimeout - 10*time.Millisecond)
			x.db.change("k")
			loadAt(standbyLag-100*time.Millisecond, true)
			loadAt(changeTimeout+200*time.Millisecond, false)
		}
	}
}

// readsPrimary loads a key that is not cached, and reports whether ChangedLately held.
func (x *story) readsPrimary(c *cluster.Cache[int], key string) bool {
	before := x.db.atPrimary.Load()
	x.expectCurrent(key, c)
	return x.db.atPrimary.Load() > before
}

func otherKeysUseTheStandby(x *story) {
	without := x.open("lists", x.db.listOptions(changeTimeout))
	x.lagBy(standbyLag)
	rows, lists := x.open("rows", x.db.keyTagOptions(changeTimeout)), x.open("lists", x.db.listOptions(changeTimeout))
	check := func(prefix string) {
		if x.readsPrimary(rows[1], prefix+"1") || !x.readsPrimary(rows[1], prefix+"0") {
			x.Errorf("%s: with KeyTags, ChangedLately does not follow the key's tag", prefix)
		}
		if !x.readsPrimary(lists[1], prefix+"1") || x.readsPrimary(without[1], prefix+"2") {
			x.Errorf("%s: with Tags, ChangedLately does not follow SourceLag", prefix)
		}
	}
	x.changing(func() { check("during") }, rows[0].ForKeys("k1"), rows[0].ForTags(tagOf("k0")), lists[0].ForTags(tagOf("k0")))
	check("after")

	_ = rows[0].Change(x.ctx, func(context.Context) error { return sqlError("40001") }, "undone1")
	if x.readsPrimary(rows[1], "undone1") {
		x.Errorf("ChangedLately holds after a rollback")
	}
	for _, o := range []cluster.Options[int]{{SourceLag: time.Second}, {SourceLag: -1, ChangeTimeout: time.Second}, {SourceLag: time.Hour, ChangeTimeout: time.Second}} {
		if _, err := cluster.NewCache(x.nodes[0].Node, "bad", o); err == nil || !strings.Contains(err.Error(), "SourceLag") {
			x.Errorf("NewCache with %v: %v", o.SourceLag, err)
		}
	}
}

func unknownMarksLeadToThePrimary(x *story) {
	x.Settled()
	x.lagBy(standbyLag)
	rows, keys := x.open("rows", x.db.options(changeTimeout)), numberedKeys(50)
	x.during(rows[0], func() { x.db.change(keys...) }, keys...)
	for _, n := range x.nodes[2:] {
		n.Freeze()
		defer n.Thaw()
	}
	x.readAll(rows[1], keys)
	if !x.readsPrimary(rows[1], strings.Repeat("k", 5000)) {
		x.Errorf("ChangedLately does not hold for a key that is too long to be marked")
	}
}

func manyLateTagsKeepNothingOut(x *story) {
	x.lagBy(time.Minute)
	x.rows = x.open("rows", x.db.keyTagOptions(changeTimeout))
	for i := range 300 {
		x.changing(func() {}, x.rows[0].ForTags(fmt.Sprint("other", i)))
	}
	x.changing(func() { x.db.change("k0") }, x.rows[0].ForTags(tagOf("k0")), x.rows[0].ForKeys("k2"))
	x.changing(func() {
		if !x.isCached("k0") {
			x.Errorf("after many changes of other tags, the key is not cached")
		}
	}, x.rows[0].ForTags(numberedKeys(200)...))

	// Older members read these entries, and take each mark for that of a running Change.
	marks := harness.OpenBytes(x.T, x.nodes[0].Node, marksCache)
	for entry, want := range map[string]int{cacheEntry("rows"): 129 * 24, keyEntry("k2"): 16} {
		if value, err := marks.Get(x.ctx, entry); len(value) != want {
			x.Errorf("an entry has %d bytes of marks, want %d: %v", len(value), want, err)
		}
	}
}

// The marks have ended by the time of the commit, or end before the standby has it.
func lateCommitOutlastsTheStandby(x *story) {
	x.lagBy(standbyLag)
	x.rows = x.open("rows", x.db.keyTagOptions(changeTimeout))
	for _, took := range []time.Duration{3 * changeTimeout, 3*changeTimeout + standbyLag} {
		for _, target := range x.targetsOf("k") {
			x.changing(func() {
				time.Sleep(took)
				x.db.change("k")
			}, target)
			time.Sleep(standbyLag - 100*time.Millisecond)
			x.expectCurrent("k", x.rows...)
		}
	}
}

func restartLeadsToThePrimary(x *story) {
	x.db.lag = time.Minute
	o := x.db.options(changeTimeout)
	x.during(x.open("rows", o)[0], func() { x.db.change("k") }, "k")
	for _, n := range x.nodes {
		x.Kill(n)
	}
	restarted := x.Join("restarted")
	rows := harness.Open(x.T, restarted.Node, "rows", o)
	x.expectCurrent("k", rows)
	time.Sleep(x.db.lag)
	if x.readsPrimary(rows, "other") {
		x.Errorf("ChangedLately still holds when the node is older than SourceLag")
	}
}
