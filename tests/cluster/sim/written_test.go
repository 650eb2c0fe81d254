//go:build long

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
)

// The plans in testdata have once failed, or tell a story that seeds seldom draw. They allow fewer exceptions than seeds do.
// A file has one plan, or several that each begin with "== name" and share the text before the first.
// A written plan may leave things open:
//
//	[kill|leave] a     each variant is played; no other choice may stand inside
//	{kill|leave} a     the seed chooses one; these can be nested
//	3*{kill a|1s}      it chooses three times
//	10ms..2s           it draws a duration, and prefers short ones
func TestSimPlans(t *testing.T) {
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

// This is the part of the written plans that make test plays.
func TestSimMainJobUnderEachFault(t *testing.T) {
	plans := writtenPlans()
	for column, fault := range countedFaults {
		t.Run(fault.name, func(t *testing.T) {
			sum := expectPromises(t, read(t, resolve(plans["everyday/"+fault.name], 1)))
			for _, workload := range []string{"sessions", "local"} {
				if sum[subject{workload, mainClaims[workload]}].under[column].binding == 0 {
					t.Errorf("the workload %s has no binding check under this fault", workload)
				}
			}
		})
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

// Each variant parses with many choices, and the grammar has no task that the plans never use.
func TestWrittenPlansParse(t *testing.T) {
	used := make(map[string]bool)
	for name, written := range writtenPlans() {
		seeds := uint64(1)
		if choice.MatchString(written) {
			seeds = 20
		}
		for _, text := range variants(written) {
			for seed := range seeds {
				p, err := parse(resolve(text, seed))
				if err != nil {
					t.Errorf("%s: %v", name, err)
					break
				}
				for _, s := range p {
					used[s.form.usage] = true
				}
			}
		}
	}
	for _, f := range grammar {
		if _, isTask := f.does.(task); isTask && !used[f.usage] {
			t.Errorf("no plan has the step %q", f.usage)
		}
	}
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
	for what, text := range map[string]string{
		lost:     "demand no-lost-entry; backups 0; kill a",
		lastWins: "demand last-write-wins; backups 0; kill a",
		stale:    "demand no-stale-read; partition a rejecting; expect settled a; expect settled b; write a; read b",
		deployed: "demand deploys-succeed; patience 1m; pause a; leave b; 25s",
		expected: "partition a; 5s; expect settled within=1s",
	} {
		if !play(t, read(t, "run ledger; with idle; start a b; fill;"+text)).breaks(what) {
			t.Errorf("after %q, it stays true that %s", text, what)
		}
	}
	failing := []string{
		"expect elapsed<=500ms", "expect elapsed>=1m", "expect no-member-dropped", "expect empty", "expect lock-acquired ttl=1s",
		`expect not-restored b "crashed" ""`, `expect stats b "DroppedInDoubt!=0"`,
		`expect stats "Members=2"`, `expect stats "Members!=1"`, `expect stats "Unknown!=1"`,
		`expect log b "member left"`, `expect log b lines=2 "member lost"`, `expect log b lines=0 "member lost"`,
	}
	w := play(t, read(t, "run ledger; with idle logs; start a b; fill; mark; kill a; 1s;"+strings.Join(failing, ";")))
	if len(w.violations) != len(failing) {
		t.Errorf("%d steps must fail, and the violations are %v", len(failing), w.violations)
	}
	if !play(t, read(t, `run ledger; with idle disk; start a; kill a; boot; expect stats "NotRestored="`)).breaks(expected) {
		t.Error("NotRestored is empty after a crash")
	}
}
