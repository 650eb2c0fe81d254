//go:build mistakes

package failures

import (
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestSimNeedsRulesOfTheFence(t *testing.T) {
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		run       func(*harness.Simulation)
		violation string
	}{
		{"headroom-from-versions", func(s *harness.Simulation) { restartsKeepDurations(s, "leave") }, "a KeepDeleted of 1 s lasted"},
		{"ignores-clients-clock", func(s *harness.Simulation) { clientIsAhead(s, time.Minute) }, "ahead: Set .* took"},
		{"heir-is-never-judged", quorumStoryNamed("a node joins the last one, and the others start apart"), "logouts are back"},
		{"second-heir-begins-late", quorumStoryNamed("the minority restarts, and two others crash"), "logouts are back"},
		{"verdict-holds-up-restart", quorumStoryNamed("the minority restarts"), "is not active"},
		{"idle-take-renames-copy", quorumStoryNamed("two crash"), "sessions are lost"},
		{"idle-duplicate-leaves-floor", quorumStoryNamed("two of seven are cut off, and two others crash"), "sessions are lost"},
	} {
		mistakes.Make("members/" + c.mistake)
		found.Among(t, c.mistake, harness.ErrorsOf(t, 1, distant, c.run), c.violation)
	}
}

func quorumStoryNamed(name string) func(*harness.Simulation) {
	at := slices.IndexFunc(quorumStories, func(story quorumStory) bool { return story.name == name })
	return func(s *harness.Simulation) { quorumStories[at].run(s, sim.BlackHole) }
}
