//go:build mistakes

package protocol

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

func TestRulesNeededForTags(t *testing.T) {
	defer mistakes.Make("")
	for mistake, want := range map[string]string{
		"picks-without-limit": laterValueRemoved,
		"stays-below-limit":   laterValueRemoved,
		"ignores-low-limit":   earlierValueStays,
	} {
		mistakes.Make("tags/" + mistake)
		if why, trace, _ := searchTags(100_000); why != want {
			t.Errorf("with the mistake %s the search ends with %q, want %q:%s", mistake, why, want, trace)
		}
	}
}
