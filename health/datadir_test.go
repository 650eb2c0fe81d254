//go:build long

package health_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

func TestFolderThatTakesNoFile(t *testing.T) {
	incident(t, func(s *site) {
		s.Change = s.withDataDir
		s.startFilled()
		dataDir := filepath.Join(s.dataDirs, "b")
		s.must(os.Rename(dataDir, dataDir+".away"))
		s.pass(2 * scrapeEvery)
		s.matches(s.expect(health.Amber, "folder_unwritable").Title, "on b$")
		s.alerts("warning FolderUnwritable")
		s.must(os.Rename(dataDir+".away", dataDir))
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
	all := slices.Sorted(maps.Keys(s.nodes))
	s.stop(all...)
	s.Change = func(c *cluster.Config) {
		s.withDataDir(c)
		if m := regexp.MustCompile(c.Name + ` with -data-override (\w+)`).FindStringSubmatch(step); m != nil {
			c.DataOverride = m[1]
		}
	}
	s.start(all...)
	s.allAreBack()
}

// allAreBack counts the entries, and checks that no node reports a loss.
func (s *site) allAreBack() {
	s.T.Helper()
	s.BackedUp(1)
	s.NoneLost(entries)
	for name, n := range s.nodes {
		if lost := n.Stats().SlotsLost; lost > 0 {
			s.T.Errorf("%s counts %d lost slots", name, lost)
		}
	}
}

// afterEmptyStart are the conditions of a node that has waited for the two others in vain.
var afterEmptyStart = []string{"restore_failed", "entries_unavailable", "node_missing", "node_alone", "entries_without_backup", "node_away"}

func TestKeptFilesOutlastARollingRestart(t *testing.T) {
	incident(t, func(s *site) {
		s.saveAll()
		s.start("a")
		s.matches(s.expect(health.Red, afterEmptyStart...).Next, `^Start b and c\. `)
		s.kill("a") // so that the other files cannot be merged
		s.start("a")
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
	incident(t, func(s *site) {
		right, wrong := testsecret.New(), testsecret.New()
		s.Change, s.Secret = s.withDataDir, right
		s.startFilled()
		s.stop("a", "b", "c")
		s.Secret = wrong
		s.start("a", "b", "c")
		c := s.expect(health.Red, "restore_failed")
		s.matches(c.Next, "^Give a, b and c the secret")
		s.Secret = right
		s.followOverrides(c.Next)
		s.expect(health.Amber, "file_not_restored", "file_kept") // the files of the run with the wrong secret
		s.kill("b", "c")
		s.pass(scrapeEvery)
		if s.nodes["a"].Stats().SlotsLost == 0 {
			s.T.Error("a later loss is not counted")
		}
	})
}

// shiftFormat changes the format's number in one file of each folder. To a node, that is like a change of its own version.
func (s *site) shiftFormat(pattern string, by int) {
	files, err := filepath.Glob(filepath.Join(s.dataDirs, "*", pattern))
	if err != nil || len(files) != len(s.hosts) {
		s.T.Fatalf("the files are %q: %v", files, err)
	}
	for _, file := range files {
		content, err := os.ReadFile(file)
		s.must(err)
		content[len("peercache\n")+1] += byte(by)
		s.must(os.WriteFile(file, content, 0o600))
	}
}

func TestAdviceToUpgradeAgain(t *testing.T) {
	incident(t, func(s *site) {
		s.saveAll()
		s.shiftFormat("entries", 1)
		s.start("a", "b", "c")
		step := s.expect(health.Red, "restore_failed").Next
		s.matches(step, "^Upgrade a, b and c again")
		s.shiftFormat("unused-*", -1)
		s.restartInTurn("a", "b", "c")
		if later := s.expect(health.Red, "restore_failed").Next; later != step {
			s.T.Errorf("after the upgrade the step is %q", later)
		}
		s.followOverrides(step)
		s.expect(health.Green)
	})
}

func TestAdviceThatNeedsOnlyTheOverride(t *testing.T) {
	for name, cause := range map[string]func(*site){
		"foreign":     func(s *site) { s.Secret = testsecret.New() },
		"expired":     func(*site) { time.Sleep(30 * 24 * time.Hour) },
		"interrupted": (*site).killWhileReading,
	} {
		t.Run(name, func(t *testing.T) {
			incident(t, func(s *site) {
				s.Secret = ""
				s.saveAll()
				cause(s)
				s.start("a", "b", "c")
				s.matches(s.nodes["a"].Stats().NotRestored, name)
				s.followOverrides(s.expect(health.Red, "restore_failed").Next)
			})
		})
	}
}

// killWhileReading starts and kills all nodes. It leaves each folder as it was when the node began to read its file.
func (s *site) killWhileReading() {
	snapshots := s.T.TempDir()
	s.Change = func(c *cluster.Config) {
		s.withDataDir(c)
		snapshot := sync.OnceValue(func() error { return os.CopyFS(filepath.Join(snapshots, c.Name), os.DirFS(c.DataDir)) })
		harness.Env(c).Disk = func(step string) error {
			if step == "read entries" {
				return snapshot()
			}
			return nil
		}
	}
	s.start("a", "b", "c")
	s.kill("a", "b", "c")
	s.Change, s.dataDirs = s.withDataDir, snapshots
}

func (s *site) saveAll() {
	s.Change = s.withDataDir
	s.startFilled()
	s.stop("a", "b", "c")
}

// beginWaiting starts nodes, and returns the step that the node a advises while it waits.
func (s *site) beginWaiting(names ...string) string {
	var step atomic.Value
	s.Change = func(c *cluster.Config) {
		s.withDataDir(c)
		if c.Name == "a" {
			c.OnDataWait = func(w cluster.DataWaiting) { step.Store(health.Waiting("a", w).Conditions[0].Next) }
		}
	}
	for _, name := range names {
		s.begin(name)
	}
	time.Sleep(spread)
	return fmt.Sprint(step.Load())
}

func TestAdviceToStartTheAwaitedNodes(t *testing.T) {
	incident(t, func(s *site) {
		s.saveAll()
		s.matches(s.beginWaiting("a"), "^Start b and c now")
		s.start("b", "c")
		s.allAreBack()
	})
}

// An override does not end the wait for the clock, so the step must not name it.
func TestAdviceToSetTheClock(t *testing.T) {
	incident(t, func(s *site) {
		s.saveAll()
		for _, host := range s.hosts {
			host.JumpClock(-time.Hour)
		}
		s.matches(s.beginWaiting("a", "b", "c"), `^Set the clock[^.]*\.$`)
		for _, host := range s.hosts {
			host.JumpClock(time.Hour)
		}
		for _, n := range s.nodes {
			harness.WaitActive(s.T, n.Node)
		}
		s.allAreBack()
	})
}

// The operator has followed only half of the advice: the overrides are set, but the cluster's name is still wrong.
func TestAdviceToKeepTheFlags(t *testing.T) {
	incident(t, func(s *site) {
		s.saveAll()
		name, overrides := "wrong", make(map[string]string)
		s.Change = func(c *cluster.Config) {
			s.withDataDir(c)
			c.Cluster, c.DataOverride = name, overrides[c.Name]
		}
		s.start("a", "b", "c")
		for name, n := range s.nodes {
			overrides[name] = n.Stats().FileAside
		}
		s.stop("a", "b", "c")
		s.start("a", "b", "c")
		time.Sleep(spread)
		v := health.Watch(s.nodes["a"].Node).Verdict(s.T.Context())
		s.matches(fmt.Sprint(v), "the cluster's name .* a with the same flags, and b with the same flags, and c with the same flags")
		s.stop("a", "b", "c")
		name = ""
		s.start("a", "b", "c")
		s.allAreBack()
	})
}

// With the override, the operator gives up the entries that only b and c have.
func TestOverrideHidesNoLoss(t *testing.T) {
	incident(t, func(s *site) {
		s.saveAll()
		file := regexp.MustCompile(`-data-override (\w+)`).FindStringSubmatch(s.beginWaiting("a"))[1]
		s.stop("a")
		s.Change = func(c *cluster.Config) {
			s.withDataDir(c)
			c.DataOverride = file
		}
		s.start("a")
		if lost := s.Lost(s.nodes["a"], entries); lost == 0 || lost > entries/2 {
			s.T.Errorf("%d of %d entries are lost", lost, entries)
		}
		s.matches(s.expect(health.Red, "entries_lost", "node_alone", "entries_without_backup").Title, "^About a third")
	})
}

func TestAdviceOfAWaitingNodeBringsTheEntriesBack(t *testing.T) {
	incident(t, func(s *site) {
		s.saveAll()
		step := s.beginWaiting("a", "b")
		m := regexp.MustCompile(`^Start c .*restart this node with -data-override (\w+)`).FindStringSubmatch(step)
		if m == nil {
			s.T.Fatalf("the step is %q", step)
		}
		s.stop("a")
		s.Change = func(c *cluster.Config) {
			s.withDataDir(c)
			c.DataOverride = m[1]
		}
		s.start("a")
		harness.WaitActive(s.T, s.nodes["b"].Node)
		s.allAreBack()
	})
}

func TestNodeStaysAwayAfterAStopOfAll(t *testing.T) {
	incident(t, func(s *site) {
		s.Change = func(c *cluster.Config) {
			s.withDataDir(c)
			c.Fence = 2
		}
		s.startFilled()
		s.stop("a", "b", "c")
		s.start("a", "b")
		s.expect(health.Amber, "files_missing")
		s.restartInTurn("a", "b")
		s.matches(s.expect(health.Amber, "files_missing").Next, `^Start c\. .*gone for good, start a new one under its name`)
		s.alerts("warning FilesMissing")

		s.must(os.RemoveAll(filepath.Join(s.dataDirs, "c")))
		s.start("c")
		s.stop("c")
		s.expect(health.Green)
		s.NoneLost(entries)
	})
}

func TestLateNodesBringTheirEntries(t *testing.T) {
	incident(t, func(s *site) {
		s.Change = s.withDataDir
		s.startFilled()
		s.stop("a", "b", "c")
		s.start("a")
		s.matches(s.expect(health.Red, afterEmptyStart...).Next, `^Start b and c\. `)
		s.start("b", "c")
		s.NoneLost(entries)
		time.Sleep(5 * time.Minute)
		s.expect(health.Amber, "file_kept") // that of a
	})
}
