//go:build long

package sim

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/replay"
)

// eachSeed runs the seeds of the flags, or else first to last. It runs one at a time, because only one bubble can replay.
func eachSeed(t *testing.T, draw func(seed uint64) plan, first, last uint64, run func(*testing.T, plan)) {
	if *harness.Seed != 0 || *planText != "" {
		last = first
	}
	for i := range cmp.Or(*harness.Seeds, last-first+1) {
		seed := cmp.Or(*harness.Seed, first) + i
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			switch {
			case *planText == "" && *onlyWith != "" && !slices.Contains(draw(seed).settings().workloads, *onlyWith):
				t.Skip("its plan lacks the workload")
			case *planText == "":
				run(t, draw(seed))
			case *harness.Seed == 0 && *harness.Seeds == 0:
				run(t, read(t, *planText))
			default:
				run(t, read(t, fmt.Sprint(*planText, "\nseed ", seed)))
			}
		})
	}
}

// The default seeds must give each workload binding checks under a crash, a pause, a partition and a deploy.
func TestSim(t *testing.T) {
	isDefault := *planText == "" && *onlyWith == "" && *harness.Seed == 0 && *harness.Seeds == 0
	sum := make(tally)
	eachSeed(t, draw, 1, 26, func(t *testing.T, p plan) {
		for s, checks := range expectPromises(t, p) {
			sum.add(s, checks)
		}
	})
	t.Logf("checks, in all and under faults:\n%v", sum)
	if gaps := sum.gaps(); len(gaps) > 0 && (isDefault || *mustCover) {
		t.Errorf("there is no binding check for %s", strings.Join(gaps, ", "))
	}
}

// The plans of these seeds end by healing only a majority.
func TestSimMajority(t *testing.T) {
	eachSeed(t, drawLasting, 1, 40, func(t *testing.T, p plan) { expectPromises(t, p) })
}

// Without the quorum, a partition leads to stale reads, which only an exception allows.
func TestSimQuorumIsNeeded(t *testing.T) {
	w := play(t, read(t, "run shared; start a b c; partition a rejecting; 3s"))
	if stale := w.log.Stale(t, harness.Always); len(stale) == 0 || len(w.violations) > 0 {
		t.Errorf("%d keys have stale reads, and the violations are %v", len(stale), w.violations)
	}
}

func TestSimReplays(t *testing.T) {
	if !replay.On {
		t.Skip("needs the overlay: make sim ARGS='-run TestSimReplays'")
	}
	eachSeed(t, draw, 25, 26, func(t *testing.T, p plan) {
		first := play(t, p).traffic
		second := play(t, p).traffic
		if first != second {
			t.Errorf("the traffic has the hash %x, and then %x: %v", first, second, p)
		}
	})
}

func TestTemporaryNamesDifferInOneInstant(t *testing.T) {
	dir := t.TempDir()
	harness.InBubble(t, func(t *testing.T) {
		for range 2 {
			if _, err := os.MkdirTemp(dir, ""); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestShrink(t *testing.T) {
	p := read(t, "backups 2; run locks local; start a b c; 1s; kill a; partition b c rejecting; 3s; start d; heal")
	got := shrink(p, 100, func(p plan) bool {
		cuts := slices.ContainsFunc(p, func(s step) bool { return s.verb == "partition" && slices.Contains(s.hosts, "c") })
		return cuts && strings.Contains(p.String(), "start d") && slices.Contains(p.settings().workloads, "local")
	})
	if want := "run local; start a; partition c; start d"; got.String() != want {
		t.Errorf("the plan shrinks to %q, want %q", got, want)
	}
}

func TestWrongPlansAreRefused(t *testing.T) {
	for _, text := range []string{
		"", "kill a", "start", "start a; explode a", "start a; cut a", "start a; 3", "run all; start a", "start a; slow a",
		"start a; -3s", "start a b; reset a b every=0s", "start a; lose a packets=100%",
	} {
		if _, err := parse(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestSeedsDrawEveryStep(t *testing.T) {
	drawn := make(map[string]bool)
	note := func(p plan) {
		for _, s := range p {
			drawn[s.form.usage] = true
			for _, word := range s.words {
				drawn[word] = true
			}
		}
	}
	// Only written plans have these.
	note(read(t, "demand no-stale-read; no-pubsub a; data-wait 1m; with idle keep-deleted logs older silent-after-leave; start a"))
	for seed := range uint64(800) {
		note(draw(seed))
	}
	wanted := slices.Concat(features, workloadNames(), linkWords, []string{"new-address", "listed", "peer-port"})
	for _, f := range grammar {
		if _, isTask := f.does.(task); !isTask {
			wanted = append(wanted, f.usage)
		}
	}
	for _, want := range wanted {
		if !drawn[want] {
			t.Errorf("no seed draws %q", want)
		}
	}
}
