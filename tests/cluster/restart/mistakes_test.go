//go:build mistakes

package restart

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimStoriesNeedRulesOfFolders(t *testing.T) {
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		story     story
		violation string
	}{
		{"merges-without-keeper", lateStories["the other crashes as the late node comes"], "reads the old value"},
		{"lists-beside-late-node", lateStories["a user's sessions are ended just as the late node comes"], "reads the old value"},
		{"supersedes-dropped", strictStories["the same, and they have little time"], "entries, want 200"},
		{"expects-beside-folderless", lateStories["a member without a folder comes and goes"], "reads the old value"},
		{"vouches-for-folderless", strictStories["a node without a folder outlasts both sides"], "reads the old value"},
		{"drops-only-with-folder", returnStories["it has crashed, and a member has no folder"], "entries, want 0"},
		{"keeps-doubted-entries", lateStories["the missing node has served and crashed"], "entries, want 1"},
		{"refuses-later-run", lateStories["the missing node has served and stopped"], "entries, want"},
		{"expects-trusted-briefly", lateStories["the missing node has served and stopped"], "entries, want"},
		{"ignores-late-listings", lateStories["the missing node has ended a user's sessions"], "reads the old value"},
		{"saves-no-ends", lateStories["a store's end outlasts a restart"], "reads the old value"},
		{"hands-over-at-once", stopStories["three are 80 % full, 1 s apart"], "entries are lost"},
		{"leaves-by-itself", stopStories["each node saves the copies that it had"], "the files had .* copies"},
		{"keeps-image-file", fileStories["machines from one image start in turn"], "entries, want 0"},
	} {
		mistakes.Make("restart/" + c.mistake)
		found.Among(t, c.mistake, c.story.tell(t, true), c.violation)
	}
}
