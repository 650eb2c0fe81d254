package health

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

var update = flag.Bool("update", false, "write the alert rules and the manual's list from the table of conditions")

var severities = map[Level]string{Red: "critical", Amber: "warning", Unknown: "warning"}

func alertRules() string {
	var b strings.Builder
	for _, r := range table {
		isWrittenByHand := r.name == outboxBehind || r.name == outboxIncomplete || r.name == jobFailing
		if r.pastOnly || r.level == Busy || r.level == Green || isWrittenByHand {
			continue
		}
		alert := "Peercache"
		for word := range strings.SplitSeq(string(r.name), "_") {
			alert += strings.ToUpper(word[:1]) + word[1:]
		}
		expr := fmt.Sprintf("max by (job, cache, member) (peercache_condition{condition=%q})", r.name)
		wait := "1m"
		if r.lasts > 0 && r.lasts < time.Minute { // trouble that recurs must alert too, and a single burst must not
			series := fmt.Sprintf("peercache_condition{condition=%q}", r.name)
			expr = fmt.Sprintf("max by (job, cache, member) (max_over_time(%s[1m]) or %[1]s)", series) // a minute may have no scrape
			wait = "2m"
		}
		switch r.name {
		case waitsAtStart: // by default the whole wait is a minute
			wait = "30s"
		case memberUnseen: // if all nodes are older, none can say so
			expr += " or max by (job) (peercache_ready unless on (job) peercache_verdict)"
			wait = "15m"
		}
		next := r.next
		if r.needsNodes {
			next = "Start the nodes that are missing, if any. " + next
		}
		fmt.Fprintf(&b, `
      - alert: %s
        expr: %s
        for: %s
        labels: { severity: %s }
        annotations:
          summary: "{{ $labels.job }} {{ $labels.cache }}{{ $labels.member }}: %s"
          description: %q
`, alert, expr, wait, severities[r.level], r.means, next+" The status and the log have the details.")
	}
	return b.String()
}

// manualList lists the names of the conditions by level.
func manualList() (text string) {
	var levels []string
	names := make(map[string][]string)
	for _, r := range table {
		level := string(r.level)
		if r.pastOnly {
			level = "earlier"
		}
		if names[level] == nil {
			levels = append(levels, level)
		}
		names[level] = append(names[level], "`"+string(r.name)+"`")
	}
	for _, level := range levels {
		text += fmt.Sprintf("- **%s:** %s\n", level, strings.Join(names[level], ", "))
	}
	return text
}

func TestFilesFollowTheTable(t *testing.T) {
	for _, file := range []struct{ path, from, to, want string }{
		{"../metrics/alerts.yaml", "made from health/table.go.\n", "\n      # No node can see", alertRules()},
		{"../docs/troubleshooting.md", "(../health/table.go):\n\n", "\n## ", manualList()},
	} {
		content, err := os.ReadFile(file.path)
		if err != nil {
			t.Fatal(err)
		}
		before, rest, _ := strings.Cut(string(content), file.from)
		got, after, found := strings.Cut(rest, file.to)
		if *update && found {
			if err := os.WriteFile(file.path, []byte(before+file.from+file.want+file.to+after), 0o644); err != nil {
				t.Fatal(err)
			}
		} else if got != file.want {
			t.Errorf("%s differs from the table: run this test with -update", file.path)
		}
	}
}

// The verdict has the level of its first condition, and a condition can only be hidden by one that was judged before.
func TestTableIsInOrder(t *testing.T) {
	for i, r := range table[1:] {
		if r.level.rank() < table[i].level.rank() || r.hiddenBy.rank() > i || r.name.rank() != i+1 {
			t.Errorf("%s is out of order", r.name)
		}
	}
}
