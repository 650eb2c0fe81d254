//go:build long

package sim

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// An outageEdge has a plan in which a healthy majority stops, and others that differ as little as possible, in which it
// serves and nothing would excuse a stop. Each remedy follows the first plan, and ends the outage.
type outageEdge struct {
	name, excuse string
	inside       string
	outside      []string
	remedies     []string
}

const (
	deadHost = three + "poweroff a listed;"
	healBC   = "; heal majority b c"
	// These are the remedies for b and c, when a is silent.
	delistA  = "delist a" + healBC
	replaceA = "start d; heal majority b c d"
)

var outageEdges = []outageEdge{
	{
		"one is away for long", tooFewCount,
		three + "partition c; 25s; poweroff a listed; heal" + healBC,
		[]string{
			three + "partition c; 13s; poweroff a listed; heal" + healBC,
			three + "partition c; 25s; poweroff b listed; heal; heal majority a c",
			three + "partition c; 25s; heal; 6s; poweroff a listed" + healBC,
			"fence 2;" + three + "partition c; 25s; poweroff a listed; heal" + healBC,
		},
		[]string{delistA, replaceA, "roll c; 30s" + healBC},
	},
	{
		"one is away while the others shrink", tooFewCount,
		three + "partition c; 25s; kill a; 3s; poweroff b listed; heal; heal majority a c",
		[]string{three + "partition c; 25s; heal; 6s; kill a; 3s; poweroff c listed; heal majority a b"},
		[]string{"start d; heal majority a c d"},
	},
	{
		"one misses a restart", tooFewCount,
		three + "partition c; 3s; kill a; start a; 3s; poweroff b listed; heal; heal majority a c",
		[]string{
			three + "partition c; 6s; poweroff b listed; heal; heal majority a c",
			"fence 2;" + three + "partition c; 3s; kill a; start a; 3s; poweroff b listed; heal; heal majority a c",
		},
		[]string{"start d; heal majority a c d"},
	},
	{
		"one of five is stopped", tooFewCount,
		five + "stop e; poweroff a b listed; start e; heal majority c d e",
		[]string{
			five + "stop e; boot e; 2s; poweroff a b listed; heal majority c d e",
			five + "stop e; poweroff b c listed; start e; heal majority a d e",
			"fence 3;" + five + "stop e; poweroff a b listed; start e; heal majority c d e",
		},
		[]string{"delist a b; heal majority c d e", "start f; heal majority c d e f"},
	},
	{
		"too few are added", tooFewCount,
		four + "poweroff a b listed; start e; heal majority c d e",
		[]string{four + "poweroff a b listed; start e f; heal majority c d e f"},
		[]string{"delist a b; heal majority c d e", "start f; heal majority c d e f"},
	},
	{
		"one ends too soon", tooFewCount,
		deadHost + "1s; kill b" + healBC,
		[]string{deadHost + "2500ms; kill b" + healBC, "fence 2;" + deadHost + "1s; kill b" + healBC},
		[]string{delistA, replaceA},
	},
	{
		"one hangs before its end", tooFewCount,
		deadHost + "5s; pause b; 3s; kill b" + healBC,
		[]string{deadHost + "8s; kill b" + healBC, "fence 2;" + deadHost + "5s; pause b; 3s; kill b" + healBC},
		[]string{delistA, replaceA},
	},
	{
		"one moves", tooFewCount,
		deadHost + "8s; kill b; start b new-address" + healBC,
		[]string{deadHost + "21s; kill b; start b new-address" + healBC, "fence 2;" + deadHost + "8s; kill b; start b new-address" + healBC},
		[]string{delistA, replaceA},
	},
	{
		"both restart", tooFewCount,
		deadHost + "3s; kill b; start b; 9s; kill c" + healBC,
		[]string{deadHost + "3s; kill b; start b; 25s; kill c" + healBC, "fence 2;" + deadHost + "3s; kill b; start b; 9s; kill c" + healBC},
		[]string{replaceA},
	},
	{
		"below the fence", belowFence,
		"fence 3;" + deadHost + healBC,
		[]string{"fence 2;" + deadHost + healBC},
		[]string{replaceA},
	},
	{
		"slow", slowMember,
		three + "slow a 800ms" + healBC,
		[]string{three + "slow a 300ms" + healBC, "failover 10s;" + three + "slow a 600ms" + healBC},
		[]string{"kill a" + healBC},
	},
	{
		"slow for short deadlines", slowMember,
		"run shared;" + three + "slow a 300ms" + healBC,
		[]string{"run shared;" + three + "slow a 50ms" + healBC},
		[]string{"kill a" + healBC},
	},
	{
		"lossy", slowMember,
		"run shared;" + three + "lose a packets=30%" + healBC,
		[]string{"run shared;" + three + "partition a" + healBC},
		[]string{"kill a" + healBC},
	},
	{
		"flapping", comesAndGoes,
		"run shared;" + three + "partition a flap=1s" + healBC,
		[]string{"run shared;" + three + "partition a" + healBC},
		[]string{"kill a" + healBC},
	},
	{
		"reset", comesAndGoes,
		"run shared;" + three + "reset a b every=20ms" + healBC,
		[]string{"run shared;" + three + "reset a b silently" + healBC},
		[]string{"kill a" + healBC},
	},
	{
		"starved", comesAndGoes,
		"run shared;" + three + "starve a pauses<=3s" + healBC,
		[]string{"run shared;" + three + "pause a" + healBC},
		[]string{"kill a" + healBC},
	},
	{
		"no relay", noRelay,
		five + "partition a c; heal majority c d e",
		[]string{five + "partition a c; heal majority a c d", five + "cut a b; heal majority c d e"},
		[]string{"kill a; heal majority c d e", "kill b; heal majority c d e"},
	},
	{
		"a slow relay", noRelay,
		"fence 2;" + three + "slow a 100ms; 1s; cut a b" + healBC,
		[]string{"fence 2;" + three + "slow a 35ms; 1s; cut a b" + healBC},
		[]string{"kill a" + healBC},
	},
	{
		"a start beside a paused member", hangingSeed,
		"fence 2;" + three + "pause a; 5s; kill b c" + healBC,
		[]string{"fence 2;" + deadHost + "5s; kill b c" + healBC, "fence 2;" + three + "pause a; 5s; kill b" + healBC},
		[]string{"kill a" + healBC},
	},
	{
		"a start beside a member without TCP", besideGossip,
		"fence 2;" + three + "block a peer-port; 5s; kill b c" + healBC,
		[]string{"fence 2;" + three + "partition a; 5s; kill b c" + healBC, three + "block a; 40s; roll b c" + healBC},
		[]string{"kill a" + healBC, "heal; heal majority a b c"},
	},
	{
		"no patience beside a member without TCP", besideGossip,
		"patience -1s;" + three + "block a" + healBC,
		[]string{three + "block a" + healBC},
		[]string{"kill a" + healBC},
	},
	{
		"a directory is missing", waitsForDir,
		"with disk; data-wait 1m;" + three + "stop; start b c" + healBC,
		[]string{"with disk; data-wait 40s;" + three + "stop; start b c" + healBC},
		[]string{"start a; heal majority a b c"},
	},
}

// playEndings returns what the steps "heal majority" of a plan have shown.
func playEndings(t *testing.T, text string) []ending {
	w := play(t, read(t, "run ledger; with idle discover;"+text))
	for _, c := range w.violations {
		t.Errorf("in %q: %v", text, c)
	}
	if len(w.endings) == 0 {
		t.Fatalf("%q has no ending", text)
	}
	return w.endings
}

func TestSimEdgesOfOutages(t *testing.T) {
	for _, e := range outageEdges {
		t.Run(e.name, func(t *testing.T) {
			for _, remedy := range e.remedies {
				endings := playEndings(t, e.inside+";"+remedy)
				if first := endings[0]; first.err == nil || !slices.Equal(first.excuses, []string{e.excuse}) {
					t.Errorf("in %q, %v", e.inside, first)
				}
				if err := endings[len(endings)-1].err; err != nil {
					t.Errorf("after the remedy %q: %v", remedy, err)
				}
			}
			for _, text := range e.outside {
				if got := playEndings(t, text)[0]; got.err != nil || len(got.excuses) > 0 {
					t.Errorf("in %q, %v", text, got)
				}
			}
		})
	}
}

func TestOutagesAreThoseOfTheGuarantees(t *testing.T) {
	page := string(must(os.ReadFile("../../../docs/guarantees.md")))
	section := regexp.MustCompile(`(?s)\n## When a healthy majority stops\n.*?\n## `).FindString(page)
	var listed, played []string
	for _, match := range regexp.MustCompile(`(?m)^\d\. \*\*(.+?)\.\*\*`).FindAllStringSubmatch(section, -1) {
		listed = append(listed, match[1])
	}
	for _, e := range outageEdges {
		played = append(played, e.excuse)
	}
	if played = slices.Compact(played); !slices.Equal(listed, played) {
		t.Errorf("the guarantees list %q, and the simulator excuses %q", listed, played)
	}
}
