//go:build long

package docs

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/slow"
)

// Two runs of the first page's program print what its table says, and nothing else.
func TestStartPage(t *testing.T) {
	slow.Programs(t)
	const page = "../../docs/start.md"
	binary := buildProgram(t, page)
	rows := regexp.MustCompile("(?m)^\\| ([12]) \\| `(.+?)` \\| `(.+)` \\|$").FindAllStringSubmatch(readText(t, page), -1)
	if len(rows) == 0 {
		t.Fatal("the page has no table of inputs")
	}
	t.Chdir(t.TempDir())
	first := startProgram(t, binary)
	first.expect(t, "PEERCACHE_JOIN is not set", "go run .")
	join := regexp.MustCompile(`PEERCACHE_JOIN=\S+`).FindString(first.last)
	second := startProgram(t, "env", join, binary)
	second.expect(t, "go run .")
	terminals := map[string]*program{"1": first, "2": second}
	for _, row := range rows {
		p, typed, want := terminals[row[1]], row[2], strings.Split(row[3], "`, `")
		if len(want) == 1 && !strings.Contains(typed, "=") {
			p.readUntilCached(t, typed)
		}
		p.enter(t, typed)
		for _, line := range want {
			if p.expect(t, ""); p.last != line {
				t.Fatalf("%s: got %q, want %q", row[0], p.last, line)
			}
		}
	}
	for _, p := range []*program{first, second} {
		p.enter(t, "")
		if err := p.cmd.Wait(); err != nil {
			t.Error(err)
		}
	}
}

func (p *program) enter(t *testing.T, line string) {
	t.Helper()
	if _, err := fmt.Fprintln(p.input, line); err != nil {
		t.Fatal(err)
	}
}

// readUntilCached is needed because a test types faster than a person, and nothing is cached just after a start or a change.
func (p *program) readUntilCached(t *testing.T, item string) {
	t.Helper()
	for {
		p.enter(t, item)
		p.expect(t, "")
		if !strings.HasPrefix(p.last, "querying") {
			return
		}
		p.expect(t, "")
	}
}
