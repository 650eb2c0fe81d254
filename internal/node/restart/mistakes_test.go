//go:build mistakes

package restart

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

// shownBy names a case of TestSearch for each mistake in the machine, or in the rules that it calls.
var shownBy = map[string]string{
	"counts-any-file":           "three fenced cut",
	"expects-after-crash":       "three trust wiped",
	"expects-after-lost-run":    "three refuse",
	"expects-beside-folderless": "three trust folderless",
	"forgets-listings":          "two trust late",
	"hands-over-at-once":        "two stop",
	"ignores-late-listings":     "two trust",
	"ignores-lost-run":          "two trust",
	"keeps-doubted-entries":     "two trust late",
	"keeps-image-file":          "two images",
	"keeps-lineage":             "three trust new",
	"lists-beside-late-node":    "two trust late",
	"merges-unexpected":         "three trust wiped",
	"merges-without-keeper":     "two trust late",
	"misses-nobody":             "two start",
	"needs-skipped-run":         "two trust again",
	"nobody-begins":             "two have crashed",
	"refuses-later-run":         "two trust again",
	"resumes-alone":             "two start",
	"trusts-lost-node":          "two trust cut",
	"vouches-for-folderless":    "three folderless cut",
}

// elsewhere are the mistakes in parts that the search only models: time, the folder, the file, the store, the roster and the slots.
var elsewhere = []string{
	"counts-no-run", "saves-no-ends", "ends-tombstones", "forgets-expired", "leaves-by-itself", "supersedes-dropped",
	"expects-trusted-briefly", "drops-only-with-folder", "empty-start-raises-floors",
}

func TestRulesNeededForRestarts(t *testing.T) {
	files, err := os.ReadDir("../../../testdata/mistakes/restart")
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
			i := slices.IndexFunc(all, func(b bounds) bool { return b.name == shownBy[mistake] })
			if i < 0 {
				t.Fatal("no case of the search is named for it")
			}
			mistakes.Make("restart/" + mistake)
			defer mistakes.Make("")
			states, wrong := all[i].search()
			if wrong == "" {
				t.Errorf("%q finds nothing wrong in %d states", all[i].name, states)
			}
			t.Logf("%d states: %s", states, wrong)
		})
	}
}
