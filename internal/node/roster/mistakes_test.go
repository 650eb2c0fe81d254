//go:build mistakes

package roster

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

// shows names a cluster and a schedule for each mistake, in which it breaks an invariant. Some are longer than those of TestSearch.
var shows = []struct{ mistake, cluster, schedule string }{
	{"absent-member-is-heir", "three", "pp.32 ..p32"},
	{"absent-members-cannot-report", "five", "xxp..9 xx.p.9"},
	{"awaited-member-does-not-count", "three", "p..10 .s.10"},
	{"awaiting-ends-while-late", "three", "p..10 .s.32"},
	{"awaiting-never-restarts", "four", ".pp.18 p...5"},
	{"awaits-ended-process", "two", ".p10 .x3"},
	{"bypassed-node-never-holds", "five", "s....9 .ss..14"},
	{"dropped-node-trusts-minority", "five", "p....9 .xx..9"},
	{"drops-instead-of-holding", "five", "p....9 .pp..12"},
	{"drops-without-witnesses", "three", "pp.10"},
	{"earlier-loss-counts", "three", "x..1 xpp10"},
	{"gives-up-below-fence", "three fenced", "ppp10 pp.32"},
	{"half-cannot-have-served", "three", "p..10 .pp32"},
	{"heirs-beyond-backups", "five", "p....9 .xx..9"},
	{"ignores-new-holders", "three and a wave", "p....10 ...pp10"},
	{"keeps-offered-table", "three and a wave", "c....10 ...pp10"},
	{"ignores-heirs", "three", "xp.10"},
	{"ignores-returned-member", "five", "....p10 ...p.24 p...p18"},
	{"late-member-is-witness", "three", "p..3 ps.1 p..4"},
	{"late-node-is-witness", "two", "p.1 sp7"},
	{"later-answer-counts", "three", "pp.32 ...1 ..p32"},
	{"minority-has-no-heirs", "five", "p....7 pppp.5 ....x3"},
	{"minority-is-heir", "three", "pc.32 ..p32"},
	{"minority-may-have-served", "five", "xxppp9"},
	{"minority-waits-for-ever", "three", "pp.32 ..p32"},
	{"never-drops", "three", "p..10 .pp32"},
	{"never-drops-quickly", "two", "p.18"},
	{"never-holds", "three", "pp.32 ..p32"},
	{"newcomer-votes-at-once", "three and a joiner", "p.p.7 .p.p19"},
	{"only-droppers-take-again", "three", "p..4 pxs32"},
	{"patience-counts-from-own-pause", "three", "pp.3 p..5 pp.14 ..x1"},
	{"patience-never-ends", "three", "pp.32"},
	{"patience-never-restarts", "three", "pp.1 ...1 pp.32"},
	{"patience-runs-while-late", "three", "spp32"},
	{"resumed-half-is-enough", "three and a joiner", "c..c7 .p.c10 p...2"},
	{"resumed-nodes-wait-for-each-other", "three", ".p.18 p.p14 ..p13 p..14"},
	{"returned-member-has-no-vote", "four", "pp..9 ..c.4 ...p14 ..xc7"},
	{"returned-member-is-witness", "three", "c..10 .c.4 ..c4"},
	{"serves-in-minority", "three", "s..10"},
	{"unsteady-member-is-witness", "three", "pc.4 p..4"},

	{"closed-port-is-a-crash", "three, two leave, by word", "lc.9"},
	{"goodbye-lowers-quorum", "three, two leave, early", "lc.9"},
	{"joiner-asks-nobody", "two are replaced, by word", "p.j8 p..8"},
	{"never-looks-up", "three are replaced, by word", "llc.9"},
	{"last-while-awaiting", "two, both leave, by word", "pl9"},
	{"quorum-falls-under-old-table", "three are replaced, by word", "lc..9 o..p3"},
	{"doubt-ends-with-return", "two are replaced, by word", "p.-8 ..-1 p.-8"},
	{"trusts-any-goodbye", "three, one gives up, early", "p..9 .qq1"},
	{"handover-has-no-heir", "three are replaced, by word", "pll.9"},
	{"goodbye-travels-one-hop", "three are replaced, by word", "pl.-9 pol.3"},
	{"misses-joiner-after-pause", "two are replaced, by word", "l.j8 op.8 opp8"},
	{"believes-reported-loss", "three are replaced, by word", "p...3 pp.l9"},
	{"awaits-member-that-has-left", "two are replaced, by word", "p.-8 p.j1 l.p8"},
	{"forgets-silent-heir", "three are replaced, late", "llc.9 oo.p9"},
}

func TestRulesNeededForRosters(t *testing.T) {
	rules := allRules()
	files, err := os.ReadDir("../../../testdata/mistakes/roster")
	if err != nil || len(files) != len(shows)+len(corners)+len(rules) {
		t.Errorf("%d mistakes in testdata/mistakes/roster, and tests for %d (%v)", len(files), len(shows)+len(corners)+len(rules), err)
	}
	for name := range corners {
		mistakes.Make("roster/" + name)
		if passesCorner(name) {
			t.Errorf("found nothing wrong with the mistake %s", name)
		}
	}
	for name, holds := range rules {
		mistakes.Make("roster/" + name)
		if holds() {
			t.Errorf("found nothing wrong with the mistake %s", name)
		}
	}
	mistakes.Make("")
	for _, s := range shows {
		t.Run(s.mistake, func(t *testing.T) {
			all := allSearches()
			b := &all[slices.IndexFunc(all, func(b bounds) bool { return b.name == s.cluster })]
			if wrong := b.replay(s.schedule); wrong != "" {
				t.Fatalf("without the mistake, in %q: %s", s.schedule, wrong)
			}
			mistakes.Make("roster/" + s.mistake)
			defer mistakes.Make("")
			if wrong := b.replay(s.schedule); wrong != "" {
				t.Log(wrong)
				return
			}
			for schedule, wrong := range b.search {
				if wrong != "" {
					t.Logf("%q no longer shows it, but %q does: %s", s.schedule, schedule, wrong)
					return
				}
			}
			t.Error("the search finds nothing wrong")
		})
	}
}

// replay returns the invariant that one schedule breaks, or "".
func (b *bounds) replay(schedule string) string {
	w := newWorld(b)
	nodes := b.founders + b.joiners
	for phase := range strings.FieldsSeq(schedule) {
		beats, err := strconv.Atoi(phase[nodes:])
		if err != nil {
			return err.Error()
		}
		w.enter(phase[:nodes])
		for range beats {
			w.step()
		}
		w.checkProgress(beats)
	}
	w.checkRecovery()
	return w.wrong
}
