// Command go runs the go command at the long level, with few slots and with the overlay of package replay:
//
//	go run ./tests/tools/replay/go test -run 'TestSim$' ./tests/cluster/sim -seed 7
//
// If the overlay does not fit the installed Go, it says so and runs without it.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/peercache/peercache/tests/tools/replay"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	fewSlots, err := os.ReadFile("testdata/fewslots.json")
	if err != nil || len(args) == 0 {
		return errors.New("usage, in the module's top directory: go run ./tests/tools/replay/go test ARGUMENTS")
	}
	var overlay struct{ Replace map[string]string }
	if err := json.Unmarshal(fewSlots, &overlay); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "peercache-replay-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	file := filepath.Join(dir, "overlay.json")
	tags := "-tags=long"
	if copies, err := replay.Overlay(dir); err != nil {
		fmt.Fprintf(os.Stderr, "%v\nA seed will repeat its faults, but not the order of goroutines.\n", err)
	} else {
		maps.Copy(overlay.Replace, copies)
		tags += "," + replay.Tag
	}
	b, err := json.Marshal(overlay)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, b, 0o600); err != nil {
		return err
	}
	cmd := exec.Command("go", append([]string{args[0], "-overlay=" + file, tags}, args[1:]...)...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}
