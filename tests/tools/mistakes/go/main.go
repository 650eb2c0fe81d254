// Command go runs the go command on this module with all deliberate mistakes built in,
// each behind a switch that is off (see package mistakes):
//
//	go run ./tests/tools/mistakes/go test -run TestRulesNeeded ./internal/protocol
//
// With -replay before the command, simulations replay: see package replay.
//
// With "record" it searches anew for the traces that are missing or no longer fit, and writes
// them down. With "record PATTERN" it does so for all mistakes whose name matches.
//
// A mistake, or mutation, is a file in testdata/mistakes. The command
// applies all of them to copies of the source files, and names the copies in an overlay.
// The build has the tags "mistakes" and "long", and few slots, as simulations want it.
// ".ci/nightly mistakes" runs the mutations that simulations catch. Their tests have the build tag "mistakes".
//
// # The format of a file
//
// The first sentence describes the bug. The edits follow, separated by blank lines:
//
//	A write does not revoke near copies.
//
//	+ if mistaken {
//	+ 	w.wait = nil
//	+ }
//	  if s.oldLeasesEnd > now
//
// As in a diff, "-" removes text, "+" adds text, and a space marks context. The quoted source must occur exactly once in the
// module. Matching ignores whitespace and comments, and may start or end mid-line. Quote as little as possible, so that the
// mutation survives refactoring.
//
// The variable mistaken is true while a test enables the mutation. With mistakes.Count()%20 == 0, it strikes one time in 20.
//
// # Adding a mutation
//
// A mutation must change product code, and its test must expect a specific violation. Pair one in the folder protocol with a
// scenario in internal/protocol/mistakes_test.go, and record its trace. Pair one in the folder cluster with a plan in
// tests/cluster/sim/mistakes_test.go. To find a plan, run TestSim with -mistake NAME -seeds 200.
//
// # When your change breaks one
//
//	go test -tags long ./tests/tools/mistakes/...
//
// This prints the line that no longer matches, and similar lines in the source. Update the quoted text so that it causes the
// same bug. If the rule is gone, delete the file and its line in mistakes_test.go.
//
// If a trace is outdated, TestRulesNeeded searches 300,000 states for a new one, and "record" searches further.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/peercache/peercache/tests/tools/replay"
)

var replays = flag.Bool("replay", false, "add the overlay of package replay")

func main() {
	flag.Parse()
	args := flag.Args()
	if len(args) == 0 {
		fmt.Fprintln(os.Stderr, "usage, in the module's top directory: go run ./tests/tools/mistakes/go test|vet|build ..., or record [PATTERN]")
		os.Exit(2)
	}
	if args[0] == "record" {
		args = []string{
			"test", "-count=1", "-timeout=1h", "-v", "-run=^TestRulesNeeded$", "./internal/protocol",
			"-search.record", "-search.mistake=" + strings.Join(args[1:], "|"),
		}
	}
	cmd, done, err := command(".", args[0], args[1:]...)
	if err == nil {
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		err = cmd.Run()
		done()
	}
	if err != nil {
		if exit := (*exec.ExitError)(nil); !errors.As(err, &exit) { // otherwise the go command has said why
			fmt.Fprintln(os.Stderr, err)
		}
		os.Exit(1)
	}
}

// command returns a go command for the module at root, with the mistakes built in. Done
// removes its files.
func command(root, name string, args ...string) (cmd *exec.Cmd, done func(), err error) {
	dir, err := os.MkdirTemp("", "peercache-mistakes-")
	if err != nil {
		return nil, nil, err
	}
	done = func() { _ = os.RemoveAll(dir) }
	overlay, err := write(root, dir)
	if err != nil {
		done()
		return nil, nil, err
	}
	tags := "-tags=mistakes,long"
	if *replays {
		tags += "," + replay.Tag
	}
	cmd = exec.Command("go", append([]string{name, tags, "-overlay=" + overlay}, args...)...)
	cmd.Dir = root
	return cmd, done, nil
}
