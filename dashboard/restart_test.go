package dashboard

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

const someFile = "5f0c1e77a2b94d30"

func TestUnusedFileIsTrouble(t *testing.T) {
	for _, c := range []struct {
		aside string
		after time.Duration
		want  string
	}{
		{someFile, 0, "!!!  Saved entries were not restored on n2. n2 started 0 s ago without them (incomplete): c has not come."},
		{someFile, 0, "start them again, n2 with -data-override " + someFile},
		{someFile, time.Hour, "Earlier: Saved entries were not restored"},
		{"", 0, "There is no way back"},
		{"", time.Hour, "ok   No trouble"},
	} {
		stats := cluster.Stats{RestoreFailed: true, NotRestored: "incomplete", NotRestoredWhy: "c has not come", FileAside: c.aside}
		var r recorder
		now := time.Now()
		r.tally.note(now, &stats)
		if got := headlineOf(now.Add(c.after), r.health(&stats, nil)).String(); !strings.Contains(got, c.want) {
			t.Errorf("want %q in:\n%s", c.want, got)
		}
	}
}

// A crash loses the saved entries only if no other node has kept serving.
func TestCrashWithADataFolder(t *testing.T) {
	folders := map[string]string{"n1": t.TempDir(), "n2": t.TempDir()}
	harness.Virtual(t, func(t *harness.Bubble) {
		startNode := func(name string, join ...*cluster.Node) (*cluster.Node, *dashboard) {
			n := harness.StartNode(t, name, join, func(c *cluster.Config) { c.DataDir, c.DataWait = folders[name], time.Second })
			return n, New(n, Options{}).(*dashboard)
		}
		n1, _ := startNode("n1")
		n2, _ := startNode("n2", n1)
		_ = n2.Close()
		n2, d := startNode("n2", n1)
		s := await(t, d, "backups", func(s *state) bool { return s.Safety.Level == "good" })
		if n2.Stats().NotRestored != "crashed" || strings.Contains(s.String(), "not restored") {
			t.Errorf("with the cause %q it says:\n%s", n2.Stats().NotRestored, s)
		}
		_ = n2.Close()
		_ = n1.Close()
		_, d = startNode("n1")
		if s := d.state(0); s.Headline.Title != "Saved entries were not restored on n1" || !strings.Contains(s.Headline.Text, "(crashed)") {
			t.Errorf("after a crash of all it says:\n%s", s)
		}
	})
}

func TestWaitingSaysWhatHappensThen(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		until, nodes := time.Now().Add(42*time.Second), []string{"b", "c"}
		for _, c := range []struct {
			wait cluster.DataWaiting
			want []string
		}{
			{cluster.DataWaiting{Nodes: nodes, File: someFile}, []string{"a waits for b, c", "sets its file aside", "Start b, c", "-data-override " + someFile, "-data-trust"}},
			{cluster.DataWaiting{Nodes: nodes, File: someFile, Trusted: true}, []string{"serves with its saved entries", "merges its own"}},
			{cluster.DataWaiting{Nodes: nodes}, []string{"it has no file"}},
			{cluster.DataWaiting{Clock: true, File: someFile}, []string{"a waits for its clock", "Set the clock"}},
		} {
			c.wait.Until = until
			got := text(t, browse(Waiting("a", c.wait), http.MethodGet, "/peercache/status", ""))
			for _, want := range append(c.want, "42s more") {
				if !strings.Contains(got, want) {
					t.Errorf("want %q in:\n%s", want, got)
				}
			}
		}
	})
}
