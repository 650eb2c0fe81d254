//go:build long && unix

package docs

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
)

var allCommands = flag.Bool("all", false, "also run the commands of the documents that take long")

// commandStart is how a command begins.
const commandStart = `(?:[A-Z_]+=\S+ )*(?:apt-get|cd|curl|demo-node|docker|git|go|kubectl|make|openssl|promtool) `

// documentCommand matches a block of indented lines, or code in a sentence.
var documentCommand = regexp.MustCompile("(?m)^    (" + commandStart + ".+(?:\n    .+)*)|`(" + commandStart + "[^`]+)`")

// Every command in the documents works. Those that take long run only with -all.
// testdata/command.sh says which these are, and prepares what a command needs.
func TestDocumentCommands(t *testing.T) {
	slow.Programs(t)
	limit, withLong := 2*time.Minute, ""
	if *allCommands {
		limit, withLong = time.Hour, "yes"
	}
	script, err := filepath.Abs("../../testdata/command.sh")
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	var failures []string
	for _, document := range allDocuments(t) {
		dir := "../.."
		if filepath.Base(filepath.Dir(document)) == "bench" { // a module of its own
			dir = "../../bench"
		}
		for _, found := range documentCommand.FindAllStringSubmatch(readText(t, document), -1) {
			command := strings.ReplaceAll(found[1], "\n    ", "\n") + strings.ReplaceAll(found[2], "\n", " ")
			if seen[command] {
				continue
			}
			seen[command] = true
			t.Run(command, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				cmd := exec.CommandContext(ctx, "sh", "-e", script, command)
				cmd.Dir = dir
				cmd.Env = append(os.Environ(), "TMPDIR="+t.TempDir(), "LONG="+withLong)
				cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
				cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
				switch out, err := cmd.CombinedOutput(); {
				case ctx.Err() != nil:
					t.Errorf("%s\nnot done after %v: if it takes long, testdata/command.sh has to say so", out, limit)
				case cmd.ProcessState.ExitCode() == 77:
					t.Skipf("%s", out)
				case err != nil:
					t.Error(err)
					failures = append(failures, command+":\n"+string(out))
				}
			})
		}
	}
	for _, output := range failures { // next to the test's result, and not among a hundred other commands
		t.Error(output)
	}
	if len(seen) < 40 {
		t.Errorf("only %d commands were found", len(seen))
	}
}
