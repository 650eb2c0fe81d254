//go:build mistakes

package restart

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

const (
	oldValueBack  = "the old value is back"
	copiesUnsaved = "all were told to leave in time, but a node does not save its own copies"
	lostInOrder   = "the value is lost after orderly stops and starts"
	waitsForEver  = "a node waits for ever"
)

// shownBy names a case of TestSearch and its violation for each mistake in the machine, or in the rules that it calls.
var shownBy = map[string]struct{ search, violation string }{
	"counts-any-file":           {"three fenced cut", oldValueBack},
	"expects-after-crash":       {"three wiped", oldValueBack},
	"expects-after-lost-run":    {"three refuse", oldValueBack},
	"expects-beside-folderless": {"three folderless", oldValueBack},
	"forgets-listings":          {"two listed late", oldValueBack},
	"hands-over-at-once":        {"two stop", copiesUnsaved},
	"ignores-lost-run":          {"two listed", oldValueBack},
	"keeps-image-file":          {"two images", oldValueBack},
	"lists-beside-late-node":    {"two listed late", oldValueBack},
	"merges-unexpected":         {"three refuse", oldValueBack},
	"merges-without-keeper":     {"two listed late", oldValueBack},
	"misses-nobody":             {"two start", lostInOrder},
	"nobody-begins":             {"two have crashed", waitsForEver},
	"resumes-alone":             {"two start", lostInOrder},
	"vouches-for-folderless":    {"three folderless cut", oldValueBack},
}

// elsewhere are the mistakes in parts that the search only models: time, the folder, the file, the store, the roster and the slots.
var elsewhere = []string{
	"counts-no-run", "saves-no-ends", "ends-tombstones", "forgets-expired", "leaves-by-itself", "supersedes-dropped",
	"keeps-doubted-entries", "ignores-late-listings", "refuses-later-run", "drops-only-with-folder", "empty-start-raises-floors", "restores-no-ancestors",
	"expects-trusted-briefly",
	"needs-skipped-run", // this needs a second value
}

func TestRulesNeededForRestarts(t *testing.T) {
	files, err := os.ReadDir("../../../../testdata/mistakes/restart")
	if err != nil {
		t.Fatal(err)
	}
	all := slices.Concat(searches, longSearches)
	for _, file := range files {
		mistake := strings.TrimSuffix(file.Name(), ".txt")
		if slices.Contains(elsewhere, mistake) {
			continue
		}
		t.Run(mistake, func(t *testing.T) {
			i := slices.IndexFunc(all, func(b bounds) bool { return b.name == shownBy[mistake].search })
			if i < 0 {
				t.Fatal("no case of the search is named for it")
			}
			mistakes.Make("restart/" + mistake)
			defer mistakes.Make("")
			states, wrong := all[i].search()
			if want := shownBy[mistake].violation; !strings.HasPrefix(wrong, want) {
				t.Errorf("%q does not find %q in %d states", all[i].name, want, states)
			}
			t.Logf("%d states: %s", states, wrong)
		})
	}
}
