// Package released gives the upgrade tests the source of earlier releases.
package released

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Release is a version and its commit.
type Release struct{ Version, Commit string }

// Compatible are the releases that may share a cluster with this version, oldest first.
var Compatible = []Release{{"v0.15.0", "532e9e99"}, {"v0.16.0", "61cb0ad6"}}

var all = flag.Bool("all-releases", false, "also build the releases before the last one, as the night does")

// CheckOut returns a folder with the release's source, or skips the test if the clone lacks it. There, tests/frameworks
// is a part of the main module, and may import lib/pq. So it shares its compiled packages with make upgrade.
func (r Release) CheckOut(t testing.TB) string {
	if r != Compatible[len(Compatible)-1] && !*all {
		t.Skip("an earlier release than the last needs -all-releases")
	}
	if exec.Command("git", "cat-file", "-e", r.Commit).Run() != nil {
		t.Skip("this clone lacks the commit " + r.Commit)
	}
	dir := t.TempDir()
	Run(t, Run(t, ".", "git", "rev-parse", "--show-toplevel"), "git", "archive", "-o", filepath.Join(dir, "tar"), r.Commit)
	Run(t, dir, "tar", "-xf", "tar")
	pq := Run(t, ".", "go", "list", "-m", "-f", "{{.Path}}@{{.Version}}", "github.com/lib/pq")
	Run(t, dir, "go", "mod", "edit", "-require", pq)
	Run(t, dir, "sh", "-c", `cat "$0" >>go.sum`, strings.TrimSuffix(Run(t, ".", "go", "env", "GOMOD"), "mod")+"sum")
	if err := os.Remove(filepath.Join(dir, "tests/frameworks/go.mod")); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Run runs a command in a folder, and returns its output. It ends the test if the command fails.
func Run(t testing.TB, dir string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%q: %v\n%s%s", args, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}
