//go:build mistakes

package restart

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

func TestSimNeedsRulesOfFolders(t *testing.T) {
	defer mistakes.Make("")
	const most = 100
	for _, mistake := range []string{"misses-nobody", "counts-no-run", "resumes-alone"} {
		mistakes.Make("restart/" + mistake)
		seed := uint64(1)
		for seed <= most && play(t, seed, true) == 0 {
			seed++
		}
		if seed > most {
			t.Errorf("found nothing wrong with the mistake %s in %d seeds", mistake, most)
		} else {
			t.Logf("found the mistake %s with seed %d", mistake, seed)
		}
	}
}
