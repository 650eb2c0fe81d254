package health_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// The folder is taken away, because permissions would not stop a test that runs as root. Package disk tests a full one.
func TestFolderThatTakesNoFile(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.Change = s.withFolder
		s.startFilled()
		folder := filepath.Join(s.folders, "b")
		s.must(os.Rename(folder, folder+".away"))
		s.pass(2 * scrapeEvery)
		s.matches(s.expect(health.Amber, "folder_unwritable").Title, "on b$")
		s.alerts("warning FolderUnwritable")
		s.must(os.Rename(folder+".away", folder))
		s.pass(2 * scrapeEvery)
		s.expect(health.Green)
	})
}

// followOverrides does what a step says about -data-override, and counts the entries.
func (s *site) followOverrides(step string) {
	s.T.Helper()
	if s.Lost(s.nodes["a"], entries) == 0 {
		s.T.Error("no entry is missing before the step")
	}
	s.matches(step, "stop all nodes and start them again")
	s.stop("a", "b", "c")
	s.Change = func(c *cluster.Config) {
		s.withFolder(c)
		if m := regexp.MustCompile(c.Name + ` with -data-override (\w+)`).FindStringSubmatch(step); m != nil {
			c.DataOverride = m[1]
		}
	}
	s.start("a", "b", "c")
	s.BackedUp(1)
	s.NoneLost(entries)
}

func TestKeptFilesOutlastARollingRestart(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.Change = s.withFolder
		s.startFilled()
		s.stop("a", "b", "c")
		s.start("a")
		s.matches(s.expect(health.Red, "restore_failed", "node_missing", "node_alone", "entries_without_backup").Next, `^Start b and c\. `)
		s.start("b", "c")
		s.restartInTurn("a", "b", "c")
		s.alerts("critical RestoreFailed")
		time.Sleep(4 * time.Minute)
		c := s.expect(health.Amber, "file_kept")
		s.alerts("critical RestoreFailed", "warning FileKept")
		s.followOverrides(c.Next)
		s.expect(health.Green)
	})
}

func TestAdviceForAWrongSecretBringsTheEntriesBack(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		right, wrong := wire.NewSecret(), wire.NewSecret()
		s.Change, s.Secret = s.withFolder, right
		s.startFilled()
		s.stop("a", "b", "c")
		s.Secret = wrong
		s.start("a", "b", "c")
		c := s.expect(health.Red, "restore_failed")
		s.matches(c.Next, "^Give a, b and c the secret")
		s.Secret = right
		s.followOverrides(c.Next)
		s.expect(health.Amber, "file_not_restored", "file_kept") // the files of the run with the wrong secret
	})
}

func TestAdviceOfAWaitingNodeBringsTheEntriesBack(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.Change = s.withFolder
		s.startFilled()
		s.stop("a", "b", "c")
		var step atomic.Value
		s.Change = func(c *cluster.Config) {
			s.withFolder(c)
			if c.Name == "a" {
				c.OnDataWait = func(w cluster.DataWaiting) { step.Store(health.Waiting("a", w).Conditions[0].Next) }
			}
		}
		s.begin("a")
		s.begin("b")
		time.Sleep(spread)
		m := regexp.MustCompile(`^Start c .*restart this node with -data-override (\w+)`).FindStringSubmatch(fmt.Sprint(step.Load()))
		if m == nil {
			s.T.Fatalf("the step is %q", step.Load())
		}
		s.stop("a")
		s.Change = func(c *cluster.Config) {
			s.withFolder(c)
			c.DataOverride = m[1]
		}
		s.start("a")
		harness.WaitActive(s.T, s.nodes["b"].Node)
		s.NoneLost(entries)
	})
}

func (s *site) withTrustedFolder(c *cluster.Config) {
	s.withFolder(c)
	c.DataTrust = time.Hour
}

func TestNodeStaysAwayAfterAStopOfAll(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.Change = s.withTrustedFolder
		s.startFilled()
		s.stop("a", "b", "c")
		s.start("a", "b")
		s.expect(health.Amber, "files_missing")
		s.restartInTurn("a", "b")
		s.matches(s.expect(health.Amber, "files_missing").Next, `^Start c\. .*gone for good, start an empty one with its name`)
		s.alerts("warning FilesMissing")

		s.must(os.RemoveAll(filepath.Join(s.folders, "c")))
		s.start("c")
		s.stop("c")
		s.expect(health.Green)
		s.NoneLost(entries)
	})
}

func TestLateNodesBringTheirEntries(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.Change = s.withTrustedFolder
		s.startFilled()
		s.stop("a", "b", "c")
		s.start("a")
		s.matches(s.expect(health.Red, "entries_unavailable", "node_alone", "entries_without_backup").Next, `^Start b and c\. `)
		s.start("b", "c")
		s.expect(health.Green)
		s.NoneLost(entries)
	})
}
