package dashboard

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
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
		{"", 0, "No file is kept on n2"},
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

// statusOf returns the status of the nodes n1, n2 and so on, which have these figures.
func statusOf(all ...cluster.Stats) string {
	now := time.Now()
	s := &state{Now: now.UnixMilli(), Slots: 4096}
	members := make(map[string]*member)
	for i, stats := range all {
		var r recorder
		r.tally.note(now, &stats)
		name := fmt.Sprint("n", i+1)
		members[name] = &member{report: report{Health: r.health(&stats, nil)}}
		s.Nodes = append(s.Nodes, nodeState{Name: name, State: "alive"})
	}
	s.judge(now, members, nil)
	return s.String()
}

func TestAdviceFitsTheCause(t *testing.T) {
	unused := func(cause, why string) cluster.Stats {
		return cluster.Stats{RestoreFailed: true, NotRestored: cause, NotRestoredWhy: why, FileAside: someFile}
	}
	type nodes = []cluster.Stats
	const override, fact = "with -data-override " + someFile, "users were logged out"
	for _, c := range []struct {
		nodes     nodes
		want, not string
	}{
		{nodes{unused("foreign", "x")}, "First give n1 the secret and the cluster's name", "cannot"},
		{nodes{unused("foreign", "x")}, "needs only the override. To get the entries back, stop all nodes and start them again, n1 " + override, "cannot"},
		{nodes{unused("damaged", "x")}, "Check the disk of n1", override},
		{nodes{unused("newer", "x")}, "only the later version", override},
		{nodes{unused("unsaved", "x")}, "Give n1 enough disk space", override},
		{nodes{unused("damaged", "x"), unused("damaged", "x")}, "n1, n2 started 0 s ago without them (damaged): x. If they are sessions, " + fact, override},
		{nodes{unused("unsaved", "x"), {Restored: 9}}, "restored on n2, so the backups may have had every one", fact},
		{nodes{unused("interrupted", "x"), {Restored: 9}}, "If entries are missing, stop all nodes", fact},
		{nodes{unused("outdated", "x"), {}}, "users may have been logged out", fact},
		{nodes{unused("damaged", "x"), unused("outdated", "y")}, "(damaged): x. n2 started 0 s ago without them (outdated): y.", "n1 " + override},
		{nodes{unused("incomplete", "these nodes have not come: n2, n3"), {}}, "n2, n3 had not come when the wait ended. n2 joined later.", "have not come"},
	} {
		if got := statusOf(c.nodes...); !strings.Contains(got, c.want) || strings.Contains(got, c.not) {
			t.Errorf("want %q, and not %q, in:\n%s", c.want, c.not, got)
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

func TestLateFileIsTroubleUntilItIsMerged(t *testing.T) {
	folders := map[string]string{"n1": t.TempDir(), "n2": t.TempDir(), "n3": t.TempDir()}
	harness.Virtual(t, func(t *harness.Bubble) {
		startNode := func(name string, join ...*cluster.Node) (*cluster.Node, *dashboard) {
			n := harness.StartNode(t, name, join, func(c *cluster.Config) {
				c.DataDir, c.DataWait, c.DataTrust = folders[name], time.Second, time.Hour
			})
			return n, New(n, Options{}).(*dashboard)
		}
		n1, _ := startNode("n1")
		n2, _ := startNode("n2", n1)
		n3, d := startNode("n3", n1)
		await(t, d, "backups", func(s *state) bool { return s.Safety.Level == "good" })
		fill(t, open(t, n1, "sessions", cluster.Options[[]byte]{}))
		var leaving sync.WaitGroup
		for _, n := range []*cluster.Node{n1, n2, n3} {
			leaving.Go(func() {
				if err := errors.Join(n.Leave(t.Context()), n.Close()); err != nil {
					t.Error(err)
				}
			})
		}
		leaving.Wait()

		n1, d = startNode("n1")
		s := expectTrouble(t, d, "The saved entries of n2, n3 are still missing", "are misses", "may be refused", "Start n2, n3")
		if s.Headline.Level != "bad" || strings.Contains(s.String(), "Entries were lost") {
			t.Errorf("it says:\n%s", s)
		}
		startNode("n2", n1)
		expectTrouble(t, d, "The saved entries of n3 are still missing")
		startNode("n3", n1)
		await(t, d, "no trouble", func(s *state) bool { return s.Headline.Level == "good" && len(s.Troubles) == 0 })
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
