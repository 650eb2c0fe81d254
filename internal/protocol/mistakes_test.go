//go:build mistakes

package protocol

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

var (
	searchRecord  = flag.Bool("search.record", false, "write the traces that were searched anew to "+recordings)
	searchMistake = flag.String("search.mistake", "", "search anew for the mistakes whose name matches this regular expression")
)

// recordings has the shortest trace to an error for each mistake.
const recordings = "testdata/mistakes.txt"

// shows names a scenario for each mistake in which it leads to an error.
var shows = []struct{ mistake, scenario string }{
	{"grants-before-table", "two joins, different order"},
	{"takes-from-one", "A->B->C"},
	{"lends-to-strangers", "join of a bystander, A leaving"},
	{"lends-during-write", "stable"},
	{"serves-lost-slot", "join, set"},
	{"forgets-old-leases", "join, set"},
	{"writes-without-revoking", "stable"},
	{"keeps-revoked-answer", "stable"},
	{"lapse-ends-all-waits", "lapse, two holders, backups read"},
	{"keeps-copies-of-last-owner", "lapse, B drops the owner, backups read"},
	{"clear-misses-members", "join of a bystander, clear"},
	{"clear-does-not-wait", "clear stable"},
	{"grant-without-generations", "eviction, A->C, set+clear, backup"},
	{"clear-below-entries", "two clears, crash of the owner between them, backup"},
	{"finishes-lost-write", "join, set"},
	{"grant-leaves-clock", "copied ahead, expiry, A->B->C"},
	{"giver-keeps-copy", "A->C, crash of C and of A, backup"},
	{"load-versioned-late", "load + delete, stable"},
	{"load-after-loss", "load, A->C->A, evict"},
	{"ignores-strangers", "split of two, set+del, backup"},
	{"visible-before-backups", "crash of the owner, backup"},
	{"ignores-backups", "crash of the owner, C takes, backup"},
	{"mixes-terms", "the backup goes and comes, a message twice, crash"},
	{"backs-up-anyone", "join + crash of the new owner, then of A"},
	{"serves-before-backups", "leave + crash of the new owner, backup"},
	{"writes-between-backups", "backup moves B->C, crash of A and C"},
	{"old-backup-keeps-copy", "backup moves B->C, crash of A and C"},
	{"old-backup-freed-early", "backup moves B->C, crash of the owner, B takes"},
	{"grants-during-writes", "join, one set, backup"},
	{"counts-ancestor", "backup B is replaced, B evicts, A takes anew"},
	{"load-beside-backups", "eviction and load, crash, backup"},
	{"applies-twice", "expiry, a message twice, crash, backup"},
	{"copies-twice", "backup moves B->C, a message twice, crash, C takes"},
	{"trusts-next-owner", "eviction, A->C, set+clear, backup"},
	{"forgets-late-floor", "split A from B and C, del, evict, backup"},
	{"keeps-overtaken", "split A from B and C, del, evict, backup"},
	{"merges-doubted", "A suspected and alive, del, evict, merge interrupted"},
	{"one-floor-for-all", "split of two, another cache evicts"},
	{"load-leaves-floor", "A suspected and alive, set, evict, load, crash"},
	{"frees-unseen-copy", "B serves alone between its grant and the sync"},
	{"confirms-before-done", "A->C, crash of C and of A, backup"},
	{"counts-merged-copy", "A->C, a new table meanwhile, the old backup evicts"},
	{"freed-forgets-merge", "A suspected and alive, set, crash of the taker"},
	{"confirms-in-old-term", "backup B suspected and alive, C takes, set, evict"},
	{"leaves-unseen-copy", "C joins as a backup, crash of A, B hears late that C is active"},
	{"ignores-later-writes", "A suspected and alive, B is back with it, set, crash of A"},
	{"drops-common", "split of two, other keys evicted on both, backup"},
	{"counts-freed-floor", "A is freed and then alone"},
	{"forgets-freed-floor", "A is freed, crash of B, a third copy"},
	{"take-forgets-ancestors", "A is freed and then alone, B->C"},
	{"backup-forgets-ancestors", "A is freed and then alone, the backup C takes"},
	{"take-forgets-freed-floor", "A is freed, crash of B, A->D, a third copy"},
	{"backup-forgets-freed-floor", "A is freed, crash of B, D backs A up, crash of A, a third copy"},
	{"equal-copy-hides-freed-floor", "A is freed, crash of B, A backs D up, a third copy"},
	{"equal-copy-hides-ancestors", "return, the heir's backup takes"},
	{"forgets-lost-owner", "return, no new holder had a copy, and the heir crashes"},
	{"heir-syncs-no-lost-owner", "return, the heir crashes after its sync"},
	{"backup-forgets-lost-owner", "return, the heir had no copy, and crashes"},
	{"backup-forgets-lost-giver", "return, A has granted its copy, and the taker crashes"},
	{"owner-stands-for-no-backup", "return, the owner crashes, and A was one of two backups"},
	{"kept-floor-doubts-heir", "return, A has evicted the entry, and keeps its copy"},
	{"lists-lost-owner-early", "B is back with A, del, crash of B, A wakes up alone"},
	{"forgets-lost-backup", "the backup A wakes up alone"},
	{"forgets-backup-lost-in-take", "the backup A is lost during B->C, and wakes up alone"},
	{"forgets-lost-giver", "the backup A is lost during B->C, and wakes up alone"},
	{"forgets-replaced-backup", "the backup A is lost while C replaces it, and wakes up alone"},
	{"covers-giver-without-owner", "the backup A is back with B, del, crash of B, A wakes up alone"},
	{"depends-on-forgotten", "set-if, eviction"},
	{"misses-writes-in-flight", "set-if, backup, eviction"},
	{"depends-on-old-owner", "set-if, crash of the owner, its clock was ahead"},
	{"depends-across-clear", "set-if + clear"},
	{"refuses-too-early", "set-if on a lent value + clear"},
	{"creates-missing-value", "set-if-present + delete"},
	{"refused-set-lands-late", "repeated set-if-absent, set, expiry"},
	{"disowns-created-value", "two repeated set-if-absent, crash of the owner, backup"},
	{"expiry-like-delete", "expiring delete, backup"},
	{"delete-like-clear", "kept delete, join"},
	{"forgets-kept-deletions", "kept delete, join"},
	{"forgets-with-lost-copy", "kept delete, crash of the owner without a backup"},
	{"misses-only-the-owner", "kept delete, crash of the owner during the handoff"},
	{"doubt-outlasts-merge", "no delete, C cut off without a copy, C owns"},
	{"pause-leaves-doubt", "no delete, the owner was paused"},
	{"confirms-without-copy", "the owner was stopped during a set, C takes"},
	{"forgets-older-history", "kept delete, the owner was paused, B starts alone"},
	{"value-hides-deletion", "kept delete, set-if over it, tombstone forgotten"},
	{"forgets-extended-lease", "extended"},
	{"old-confirmation-ends-lease", "extended"},
	{"makes-room-unconfirmed", "extended"},
	{"cancel-ends-lease-at-once", "extended"},
	{"near-copy-without-tags", "tag stable"},
	{"copy-without-tags", "tag, crash of the owner, backup"},
	{"tag-from-sender", "tag, the owner's clock is ahead"},
	{"depends-across-tag", "set-if on a miss + tag, backup"},
	{"late-reader-joins-load", "tag, two readers of a load"},
	{"load-without-tags", "load + tag, stable"},
	{"keeps-no-tags", "tag, kept"},
	{"add-from-arrival", "three adds, backup"},
	{"joined-add-left-out", "three adds, backup"},
	{"joined-add-stays-queued", "three adds, backup"},
	{"joined-adds-share-sum", "three adds, backup"},
	{"disowns-versioned-write", "three adds, deadline, backup"},
	{"add-drops-tags", "an add without tags + tag"},
	{"reports-on-arrival", "two removes, backup"},
	{"repeats-blindly", "repeated set, set, crash of the owner, backup"},
	{"ignores-stamp", "repeated set on a value, set, expiry"},
	{"first-attempt-lands-late", "repeated set, set"},
	{"first-attempt-outlasts-move", "repeated set, delete, A->B->A"},
	{"repeats-on-fetched-copy", "repeated set, set, expiry, A->B"},
	{"grant-hides-forgotten", "repeated set, set, expiry, crash of the owner, the backup is not the next"},
	{"grant-hides-unseen", "repeated set, set, expiry, a new backup, crash of the owner, the backup is not the next"},
	{"owner-forgets-nothing", "repeated set, set, expiry, a new backup, A->C"},
	{"repeats-on-synced-copy", "repeated set, set, expiry, the backup moves, crash of the owner"},
	{"reads-former-slot", "a second backup comes, backups read, C is older"},
	{"reads-as-one-of-two", "a second backup comes, backups read, C is older"},
	{"reads-after-meeting", "fence, B dropped, set, backups read"},
	{"reads-beside-backup", "stable, backup, backups read, B is older"},
	{"confirms-beside-dropped", "B dropped, set, backups read"},
	{"writes-beside-dropped", "B dropped, set, backups read"},
	{"takes-beside-dropped", "B dropped, crash of A, C takes, backups read"},
	{"grant-hides-dropped", "B dropped, C joins and takes, backups read"},
	{"clears-beside-dropped", "B dropped, clear, backups read"},
	{"cleared-hides-dropped", "B dropped, C joins and clears, backups read"},
	{"load-trusts-cleared", "load + clear, swept, backups read"},
	{"leaves-lost-value", "set-if, the owner evicts, backups read"},
	{"shows-before-validate", "two backups, stable, backups read"},
	{"validates-first-answer", "two backups, stable, backups read"},
	{"validates-lost-write", "two backups, A->C, one set, backups read"},
	{"validates-every-write", "two backups, sets and a delete, backups read"},
	{"never-unsure", "two backups, a message lost, backups read"},
	{"sync-keeps-marks", "two backups, A->C, one set, backups read"},
	{"reads-during-take", "two backups, A takes again and finds a copy at D, backups read"},
	{"forgets-second-backup", "two backups, C dropped, backups read"},
	{"misses-held-key", "two backups, sets and a delete, backups read"},
	{"misses-after-eviction", "two backups, evictions, backups read"},
	{"misses-by-old-tombstone", "two backups, evictions, backups read"},
	{"misses-after-short-sync", "a new backup has no room for what it has fetched, backups read"},
	{"set-swallows-delete", "two backups, sets and a delete, backups read"},
	{"backup-lacks-tombstone", "two backups, sets and a delete, backups read"},
	{"combines-any-write", "two backups, adds, backups read"},
	{"offer-holds-nothing", "two backups write, backups read and offer"},
	{"offer-ends-with-owner", "two sets, crash of the owner, backups read and offer"},
	{"shows-stored-offer", "two backups, crash of the owner, backups read and offer"},
	{"offer-outlives-write", "two sets, evict, crash of the owner, backups read and offer"},
	{"accepts-overtaken-offer", "three sets, backups read and offer"},
	{"validates-open-write", "two backups, a backup is unsure early, backups read"},
	{"never-repairs", "a message or a write lost, backups read and offer"},
	{"accepts-synced-offer", "a second backup comes, backups read and offer"},
	{"repeats-stored-offer", "A->C, crash of A, backups read and offer"},
	{"offers-share-versions", "deadline, crash of the owner, backups read and offer"},
	{"grant-keeps-near-copies", "only B drops A, backups read and offer"},
	{"sets-at-once-beside-lease", "stable"},
	{"sets-at-once-after-take", "join, set"},
	{"sets-at-once-beside-backup", "stable, backup"},
	{"resumed-drops-copy", "both holders silent, set"},
	{"resumed-confirms-write", "the owner silent, adds"},
	{"bypassed-confirms-write", "the owner bypassed, adds"},
	{"keeps-outdated-copy", "the backup silent, del, crash of B"},
	{"taken-copy-stays-unmerged", "the owner silent, crash of B after the merge"},
	{"synced-copy-stays-unmerged", "the backup silent, set"},
	{"freed-copy-stays-unmerged", "both holders silent, set, C keeps the slot"},
	{"drops-merged-copy", "the owner silent, crash of B after the merge"},
	{"leaves-no-remnant", "A overwrites alone and drops, A takes"},
	{"remnant-gets-old-write", "the owner silent, sets, crash of B"},
	{"remnant-supersedes-backup", "the owner drops, its backup has the value"},
	{"remnant-hides-loss", "kept delete, the only holder drops"},
	{"remnant-doubts-same-term", "the backup drops, its owner has the value"},
	{"remnant-doubts-later-copy", "a backup was stopped, and nobody missed it, join"},
	{"versions-without-quorum", "the holder silent, set-if-present + delete"},
	{"sets-at-once-without-quorum", "the holder silent, sets"},
	{"misses-in-doubt", "the holder silent, del, read"},
	{"backup-misses-in-doubt", "the holder silent, set-if, backups read"},
	{"adds-in-doubt", "the holder silent, adds"},
	{"creates-in-doubt", "the holder silent, set-if-absent"},
	{"refuses-in-doubt", "the holder silent, set-if"},
	{"repairs-in-doubt", "the holder silent, set-if, backups read"},
	{"reports-in-doubt", "the holder silent, remove"},
	{"doubts-deleted-key", "the holder silent, del, read"},
	{"doubts-whole-copy", "the owner silent, no value, read"},
	{"sets-wait-in-doubt", "the holder silent, sets"},
	{"giver-never-freezes", "handoff, all holders leave"},
	{"taker-never-freezes", "handoff, A->B->C"},
	{"freezes-any-copy", "handoff, join"},
	{"freezes-merged-copy", "failover, two backups, crash of the new owner"},
	{"frozen-shows-open-write", "handoff, crash of the old owner"},
	{"frozen-after-meeting", "handoff, fence, the old owner is dropped"},
	{"frozen-after-free", "handoff, A->B->C"},
	{"frozen-as-backup", "handoff, join"},
	{"frozen-during-merge", "handoff, and back, a merge, crash"},
	{"frozen-misses-evicted", "handoff, eviction"},
	{"lists-after-meeting", "a listing after A has missed a clear"},
	{"lists-outdated-copy", "a listing after A has missed a delete"},
	{"serves-merged-copies", "failover, two backups, crash of the new owner"},
	{"serves-unequal-copies", "failover, two backups, a new table, crash of the new owner"},
	{"serves-unfinished-write", "failover, an offer, crash of the new owner, A is back, backups read"},
	{"writes-during-take", "failover, two backups, crash of the new owner"},
	{"touch-keeps-version", "touch of a lent value, crash of the owner, backup"},
	{"touch-asks-clock", "touch + delete, split of two, backup"},
	{"refresh-follows-set", "touch + set + refresh, backup"},
}

// recording is such a trace.
type recording struct {
	mistake, scenario, why string
	trace                  []string
}

// making returns what f returns while a mistake is made.
func making[T any](mistake string, f func() T) T {
	mistakes.Make("protocol/" + mistake)
	defer mistakes.Make("")
	return f()
}

// recordCommand writes the traces anew that no longer fit.
const recordCommand = "go run ./tests/tools/mistakes/go record"

// TestRulesNeeded shows that every rule is needed: if a mistake breaks it, the search finds
// an error. The short test follows the recorded traces, with the mistake and without it. It
// searches only if a trace no longer fits. A full one searches for all of them.
func TestRulesNeeded(t *testing.T) {
	files, err := filepath.Glob("../../testdata/mistakes/protocol/*.txt")
	if err != nil || len(files) != len(shows) {
		t.Errorf("%d mistakes in testdata/mistakes/protocol, and scenarios for %d (%v)", len(files), len(shows), err)
	}
	anew, err := regexp.Compile(*searchMistake)
	if err != nil {
		t.Fatal(err)
	}
	recorded := readRecordings(t)
	var list []recording
	var b strings.Builder
	for _, n := range shows {
		r, how := recording{mistake: n.mistake, scenario: n.scenario}, "replayed"
		if i := slices.IndexFunc(recorded, func(r recording) bool { return r.mistake == n.mistake && r.scenario == n.scenario }); i >= 0 {
			r = recorded[i]
		}
		asked := *searchMistake != "" && anew.MatchString(n.mistake) || *searchMistake == "" && *searchFull
		if asked || !r.fits(t) {
			how = "searched"
			if !r.search(t, asked || *searchRecord) {
				continue
			}
		}
		steps, why := replay(scenarioNamed(t, r.scenario), r.trace)
		if why != "" {
			t.Errorf("without the mistake %s its trace also ends with an error: %s\n\t%s", r.mistake, why, strings.Join(r.trace[:steps], "\n\t"))
		}
		list = append(list, r)
		fmt.Fprintf(&b, "%-28s %-64s %s %5d %9d  %s\n", r.mistake, r.scenario, how, len(r.trace), steps, r.why)
	}
	t.Logf("%d mistakes:\n%-28s %-64s trace    steps   without  error\n%s", len(list), "mistake", "scenario", b.String())
	if *searchRecord && !t.Failed() {
		writeRecordings(t, list)
	}
}

// fits reports whether the trace still leads to its error.
func (r *recording) fits(t *testing.T) bool {
	return r.why != "" && r.why == making(r.mistake, func() string {
		_, why := replay(scenarioNamed(t, r.scenario), r.trace)
		return why
	})
}

// search finds the trace anew, and reports whether there is one. A short search only spares a
// contributor the command that records it.
func (r *recording) search(t *testing.T, long bool) bool {
	t.Helper()
	limit := 300_000
	if long {
		limit = cmp.Or(*searchMax, 20_000_000)
	}
	sc := scenarioNamed(t, r.scenario)
	sc.search.skipsLiveness = true // only the trace to the error is recorded
	res := making(r.mistake, func() result { return search(sc, limit, 1) })
	r.why, r.trace = res.why, res.trace
	switch {
	case res.why == "" && (long || res.complete):
		t.Errorf("with the mistake %s the search finds no error in %d states of %q", r.mistake, res.states, r.scenario)
	case res.why == "":
		t.Errorf("the mistake %s has no trace that fits, and a short search finds none. Run: %s", r.mistake, recordCommand)
	case !long:
		t.Logf("the mistake %s has a new trace. To keep it, run: %s", r.mistake, recordCommand)
	}
	return res.why != ""
}

// The events that the search leaves out hide no mistake.
func TestReductionsHideNothing(t *testing.T) {
	few := []string{
		"grants-before-table", "lends-during-write", "serves-lost-slot", "forgets-old-leases",
		"writes-without-revoking", "keeps-revoked-answer", "clear-does-not-wait", "finishes-lost-write",
		"load-versioned-late", "ignores-strangers", "old-backup-freed-early", "grants-during-writes",
		"load-beside-backups",
	}
	for _, n := range shows {
		if !*searchFull && !slices.Contains(few, n.mistake) {
			continue
		}
		for _, plain := range []bool{false, true} {
			sc := scenarioNamed(t, n.scenario)
			sc.search.unreduced = plain
			if res := making(n.mistake, func() result { return search(sc, 20_000_000, 1) }); res.why == "" {
				t.Errorf("with the mistake %s the search finds no error in %q (all: %v)", n.mistake, n.scenario, plain)
			}
		}
	}
}

func readRecordings(t *testing.T) (list []recording) {
	t.Helper()
	b, err := os.ReadFile(recordings)
	if err != nil {
		if *searchRecord {
			return nil
		}
		t.Fatal(err)
	}
	for _, line := range strings.Split(string(b), "\n") {
		key, rest, _ := strings.Cut(line, " ")
		last := len(list) - 1
		switch key {
		case "mistake":
			list = append(list, recording{mistake: rest})
		case "in":
			list[last].scenario = rest
		case "wrong":
			list[last].why = rest
		case "":
			if rest = strings.TrimSpace(rest); rest != "" {
				list[last].trace = append(list[last].trace, rest)
			}
		}
	}
	return list
}

func writeRecordings(t *testing.T, list []recording) {
	t.Helper()
	var b strings.Builder
	b.WriteString("# What goes wrong with each mistake of testdata/mistakes/protocol. Written by\n" +
		"# " + recordCommand + "\n")
	for _, r := range list {
		fmt.Fprintf(&b, "\nmistake %s\nin %s\nwrong %s\n", r.mistake, r.scenario, r.why)
		for _, s := range r.trace {
			b.WriteString("  " + s + "\n")
		}
	}
	if err := os.WriteFile(recordings, []byte(b.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}
