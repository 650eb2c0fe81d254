//go:build mistakes

package usersessions_test

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

func TestSimNeedsRulesOfTheMerge(t *testing.T) {
	defer mistakes.Make("")
	for mistake, x := range map[string]mergeStory{
		"keeps-ended":           storeStories["the majority ends sessions"],
		"spares-ended":          storeStories["both halves end sessions"],
		"ends-later-logins":     storeStories["logins before and after the end"],
		"forgets-login":         storeStories["only the other side has the ended sessions"],
		"marks-only-after-drop": cacheStories["the other side is too busy to drop this one"],
		"tagging-is-login":      cacheStories["the other side adds the tags"],
		"tells-no-ends":         cacheStories["the side that has ended them is replaced"],
		"forgets-ends-soon":     cacheStories["the side that has ended them is replaced"],
		"ignores-untagged":      cacheStories["the sessions have no tags yet"],
		"overflows-silently":    cacheStories["the records overflow"],
		"expiry-raises-floor":   cacheStories["overwrites expire"],
	} {
		mistakes.Make("merge/" + mistake)
		if x.tell(t, kinds["scs"], true) == 0 {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}
