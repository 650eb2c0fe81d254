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
// A mistake is a file in testdata/mistakes; the README there describes it. The command
// applies all of them to copies of the source files, and names the copies in an overlay.
// The build has the tags "mistakes" and "long", and few slots, as simulations want it.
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
