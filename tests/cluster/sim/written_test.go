package sim

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// The plans in testdata have once failed, or tell a story that seeds seldom draw. A file has one plan, or several that
// each begin with "== name" and share the text before the first. A written plan may leave things open:
//
//	[kill|leave] a     each variant is played; no other choice may stand inside
//	{kill|leave} a     the seed chooses one; these can be nested
//	3*{kill a|1s}      it chooses three times
//	10ms..2s           it draws a duration, and prefers short ones
func TestSimPlans(t *testing.T) {
	slow.Test(t)
	plans := writtenPlans()
	if len(plans) == 0 {
		t.Fatal("there are no plans")
	}
	for _, name := range slices.Sorted(maps.Keys(plans)) {
		for i := range cmp.Or(*harness.Seeds, 1) {
			seed := cmp.Or(*harness.Seed, 1) + i
			for _, text := range variants(plans[name]) {
				t.Run(fmt.Sprint(name, "/seed", seed), func(t *testing.T) { expectPromises(t, read(t, resolve(text, seed))) })
			}
		}
	}
}

var (
	comment   = regexp.MustCompile(`#.*`)
	variant   = regexp.MustCompile(`\[[^]]*]`)
	choice    = regexp.MustCompile(`(?:(\d+)\*)?\{`)
	timeRange = regexp.MustCompile(`\w+\.\.\w+`)
)

// writtenPlans returns the texts by "file" or "file/name".
func writtenPlans() map[string]string {
	plans := make(map[string]string)
	for _, file := range must(filepath.Glob("testdata/*.txt")) {
		topic := strings.TrimSuffix(filepath.Base(file), ".txt")
		parts := strings.Split(comment.ReplaceAllString(string(must(os.ReadFile(file))), ""), "\n== ")
		if len(parts) == 1 {
			plans[topic] = parts[0]
		}
		for _, part := range parts[1:] {
			name, text, _ := strings.Cut(part, "\n")
			plans[topic+"/"+strings.TrimSpace(name)] = parts[0] + "\n" + text
		}
	}
	return plans
}

func variants(text string) (list []string) {
	at := variant.FindStringIndex(text)
	if at == nil {
		return []string{text}
	}
	for option := range strings.SplitSeq(text[at[0]+1:at[1]-1], "|") {
		list = append(list, variants(text[:at[0]]+option+text[at[1]:])...)
	}
	return list
}

// resolve makes the choices of a text. If the text names a seed, its run keeps that one.
func resolve(text string, seed uint64) string {
	r := rand.New(rand.NewPCG(seed, uint64(len(text))))
	for at := choice.FindStringSubmatchIndex(text); at != nil; at = choice.FindStringSubmatchIndex(text) {
		times := 1
		if at[2] >= 0 {
			times = must(strconv.Atoi(text[at[2]:at[3]]))
		}
		options, rest := cutOptions(text[at[1]:])
		var chosen []string
		for range times {
			chosen = append(chosen, oneOf(r, options...))
		}
		text = text[:at[0]] + strings.Join(chosen, ";") + rest
	}
	return fmt.Sprint("seed ", seed, ";") + timeRange.ReplaceAllStringFunc(text, func(both string) string {
		least, most, _ := strings.Cut(both, "..")
		return harness.Between(r, must(time.ParseDuration(least)), must(time.ParseDuration(most))).Round(time.Millisecond).String()
	})
}

// cutOptions takes the text after an opening brace.
func cutOptions(text string) (options []string, rest string) {
	depth, from := 0, 0
	for i, c := range text {
		switch {
		case c == '{':
			depth++
		case c == '}' && depth > 0:
			depth--
		case c == '}':
			return append(options, text[from:i]), text[i+1:]
		case c == '|' && depth == 0:
			options, from = append(options, text[from:i]), i+1
		}
	}
	panic("a brace is not closed: " + text)
}

func TestWrittenPlansVary(t *testing.T) {
	plans := make(map[string]bool)
	for seed := range uint64(100) {
		for _, text := range variants("start [a|b]; 2*{kill {a|b}|1s}") {
			plans[read(t, resolve(text, seed))[1:].String()] = true
		}
	}
	if len(plans) != 2*3*3 {
		t.Errorf("there are %d plans: %v", len(plans), plans)
	}
}

// A demand takes the excuse away, and a step reports what it does not get.
func TestSimDemandsCanFail(t *testing.T) {
	slow.Test(t)
	for what, text := range map[string]string{
		lost:     "demand entries; backups 0; kill a",
		lastWins: "demand merges; backups 0; kill a",
		stale:    "demand reads; partition a; settle a; settle b; write a; read b",
		deployed: "demand deploys; patience 1m; pause a; leave b; 25s",
		expected: "partition a; 5s; settle 1s",
	} {
		if !play(t, read(t, "run ledger; with idle; start a b; fill;"+text)).breaks(what) {
			t.Errorf("after %q, it stays true that %s", text, what)
		}
	}
	failing := []string{
		"within 500ms", "after 1m", "stable", "doubted b", "empty", "turns 1s", `unrestored b "crashed" ""`,
		`reports "Members=2"`, `reports "Members!=1"`, `reports "Unknown!=1"`,
		`says b "member left"`, `says b 2 "member lost"`, `omits b "member lost"`,
	}
	w := play(t, read(t, "run ledger; with idle logs; start a b; fill; mark; kill a; 1s;"+strings.Join(failing, ";")))
	if len(w.violations) != len(failing) {
		t.Errorf("%d steps must fail, and the violations are %v", len(failing), w.violations)
	}
	if !play(t, read(t, "run ledger; with idle disk; start a; kill a; boot; untroubled")).breaks(expected) {
		t.Error("the step untroubled passes after a crash")
	}
}
