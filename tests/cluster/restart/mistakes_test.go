//go:build mistakes

package restart

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

func TestSimNeedsRulesOfFolders(t *testing.T) {
	defer mistakes.Make("")
	const most = 100
	for mistake, rounds := range map[string]func(*game){
		"misses-nobody":         (*game).strictRounds,
		"counts-no-run":         (*game).strictRounds,
		"resumes-alone":         (*game).strictRounds,
		"ignores-late-listings": (*game).untidyRounds,
		"forgets-listings":      (*game).untidyRounds,
		"keeps-doubted-entries": (*game).untidyRounds,
	} {
		mistakes.Make("restart/" + mistake)
		seed := uint64(1)
		for seed <= most && play(t, seed, rounds, true) == 0 {
			seed++
		}
		if seed > most {
			t.Errorf("found nothing wrong with the mistake %s in %d seeds", mistake, most)
		} else {
			t.Logf("found the mistake %s with seed %d", mistake, seed)
		}
	}
}

func TestSimStoriesNeedRulesOfFolders(t *testing.T) {
	defer mistakes.Make("")
	for mistake, x := range map[string]story{
		"ignores-lost-run":          lateStories["a node has crashed in between, and serves again"],
		"trusts-lost-node":          lateStories["the missing node was not seen to stop"],
		"merges-unexpected":         lateStories["a member crashes before the late node comes"],
		"expects-after-crash":       lateStories["a member crashes before the late node comes"],
		"merges-without-keeper":     lateStories["the other crashes as the late node comes"],
		"lists-beside-late-node":    lateStories["a user's sessions are ended just as the late node comes"],
		"forgets-expired":           lateStories["a new value expires before the late node comes"],
		"supersedes-dropped":        strictStories["the same, and they have little time"],
		"expects-beside-folderless": lateStories["a member without a folder comes and goes"],
		"ends-tombstones":           lateStories["other keys were deleted long before the late node comes"],
		"keeps-lineage":             lateStories["the missing node has handed over to one that crashed"],
		"vouches-for-folderless":    strictStories["a node without a folder outlasts both sides"],
		"expects-after-lost-run":    strictStories["the other side has had a crash"],
		"needs-skipped-run":         againStories["the other of two comes"],
		"expects-trusted-briefly":   returnStories["it comes an hour after the other"],
		"empty-start-raises-floors": returnStories["it comes an hour after the other"],
		"drops-only-with-folder":    returnStories["it has crashed, and a member has no folder"],
		"saves-no-ends":             lateStories["a store's end outlasts a restart"],
		"counts-any-file":           strictStories["not with a file of an earlier table"],
		"hands-over-at-once":        stopStories["three are 80 % full, 1 s apart"],
		"leaves-by-itself":          stopStories["each node saves the copies that it had"],
		"keeps-image-file":          fileStories["machines from one image start in turn"],
	} {
		mistakes.Make("restart/" + mistake)
		if x.tell(t, true) == 0 {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}
