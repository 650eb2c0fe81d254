//go:build long

package docs

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/peercache/peercache/tests/tools/slow"
	"github.com/peercache/peercache/tests/tools/testutil"
)

// The README's curl commands print what their comments say, also if the first node restarts after the first write.
func TestThreeNodesByHand(t *testing.T) {
	testutil.NeedsUnix(t, "signals")
	slow.Programs(t)
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip(err)
	}
	binary := filepath.Join(t.TempDir(), "demo-node")
	if out, err := exec.Command("go", "build", "-o", binary, "../../cmd/demo-node").CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	readme := withFreePorts(t, readText(t, "../../README.md"))
	starts := regexp.MustCompile(`(?m)^go run \./cmd/demo-node (.+)`).FindAllStringSubmatch(readme, -1)
	calls := regexp.MustCompile(`(?m)^curl (.+)`).FindAllStringSubmatch(readme, -1)
	if len(starts) != 3 || len(calls) < 2 {
		t.Fatalf("the README has %d nodes and %d calls", len(starts), len(calls))
	}
	start := func(flags string) *program {
		p := startProgram(t, binary, strings.Fields(flags+" -peer 127.0.0.1:0")...)
		p.expect(t, "cluster: serving", `"http":`)
		return p
	}
	first := start(starts[0][1])
	second := start(starts[1][1])
	third := start(starts[2][1])

	checkCurl(t, calls[0][1])
	first.interrupt(t)
	first = start(starts[0][1])
	for _, call := range calls[1:] {
		checkCurl(t, call[1])
	}
	for _, p := range []*program{first, second, third} {
		p.interrupt(t)
	}
}

// withFreePorts gives each number of four digits a free port of its own.
func withFreePorts(t *testing.T, text string) string {
	replacements := map[string]string{}
	taken := map[int]bool{}
	return regexp.MustCompile(`\b\d{4}\b`).ReplaceAllStringFunc(text, func(number string) string {
		for replacements[number] == "" {
			if port := testutil.FreePort(t); !taken[port] {
				taken[port] = true
				replacements[number] = strconv.Itoa(port)
			}
		}
		return replacements[number]
	})
}

// checkCurl runs curl with a line's arguments. The output must contain the line's comment, or be empty if there is none.
func checkCurl(t *testing.T, line string) {
	t.Helper()
	args, want, hasComment := strings.Cut(line, "# ")
	out, err := exec.CommandContext(t.Context(), "curl", strings.Fields("-sS --noproxy localhost "+args)...).CombinedOutput()
	hasOutput := len(out) > 0
	if err != nil || hasOutput != hasComment || !strings.Contains(string(out), want) {
		t.Errorf("curl %s: got %q, %v", line, out, err)
	}
}

func (p *program) interrupt(t *testing.T) {
	t.Helper()
	if err := p.cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	p.expect(t, "cluster: left")
	if err := p.cmd.Wait(); err != nil {
		t.Error(err)
	}
}
