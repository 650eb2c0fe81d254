// Chaos runs nodes as processes and disturbs them: it kills, stops and restarts them, and
// cuts the network between them. Meanwhile it reads, writes and deletes keys, and counts
// what was lost or wrong.
//
//	go run ./tests/chaos                 # every trial once, about ten minutes
//	go run ./tests/chaos -minutes 60     # repeat for an hour
//	go run ./tests/chaos -short          # small clusters, about two minutes
//	go run ./tests/chaos -only split     # the trials whose name matches
//	go run ./tests/chaos -from COMMITS   # upgrades from each of these commits to this version and back
//
// It prints a table. The exit status is 1 if an entry was lost, a read was wrong, or a call
// failed that must not fail. It prints times but does not judge them, since they depend on
// the machine.
//
// The trials with a split need Linux and the right to create network namespaces. Without
// these, chaos skips them and says so, or fails with -need-split.
//
// # Files
//
//   - trials.go lists the trials, and lab.go runs one.
//   - crash.go, restart.go and split.go are what happens to the nodes.
//   - networks.go cuts the network, and table.go prints the results.
//   - upgrade.go replaces the nodes with another version, which release.go builds.
//     folders.go starts this version on the data folders of a release.
//   - ledgers.go calls the program replica during an upgrade. ledger.go and logins.go judge
//     its answers. redis.go and redis_model.go do both for Redis clients, and messages.go
//     for their messages. callers.go runs the workers.
//
// Package fleet starts the nodes, calls them and judges the answers.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	status := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(status)
}

// run is the whole program. It returns the exit status.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	fs := flag.NewFlagSet("chaos", flag.ContinueOnError)
	fs.SetOutput(stderr)
	goTool := fs.String("go", "go", "the go command to build with")
	short := fs.Bool("short", false, "small clusters and short waits")
	needSplit := fs.Bool("need-split", false, "fail if network namespaces cannot be created")
	minutes := fs.Float64("minutes", 0, "repeat all trials for this long; 0 runs them once")
	seed := fs.Uint64("seed", rand.Uint64(), "seed of all random choices: how many backups a trial has, which nodes are hit, and which keys are called")
	only := fs.String("only", "", "run only trials whose name matches this regular expression")
	commits := fs.String("from", "", "run only the upgrades, from each of these commits to the working tree and back; separate them by blanks")
	switch err := fs.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err != nil:
		return 2
	case fs.NArg() > 0:
		fmt.Fprintf(stderr, "chaos: want only flags, not %q\n", fs.Args())
		return 2
	}
	matching, err := regexp.Compile(*only)
	if err != nil {
		fmt.Fprintln(stderr, "chaos: -only:", err)
		return 2
	}
	all := trials(*short)
	if *commits != "" {
		all = upgradeTrials()
	}
	selected := slices.DeleteFunc(all, func(t trial) bool { return !matching.MatchString(t.name) })
	if len(selected) == 0 {
		fmt.Fprintf(stderr, "chaos: -only %q matches no trial\n", *only)
		return 2
	}
	f, err := fleet.New(ctx, *goTool)
	if err == nil {
		defer f.Close() // also after a panic

		releases := []*release{nil} // only upgrades have one
		if *commits != "" {
			releases, err = checkOutAll(ctx, *goTool, strings.Fields(*commits), filepath.Dir(f.Program))
		}
		fmt.Fprintln(stdout, "seed", *seed)
		tab := newTable(stdout)
		end := time.Now().Add(time.Duration(*minutes * float64(time.Minute)))
		for round := uint64(0); err == nil && (round == 0 || time.Now().Before(end)); round++ {
			err = playAll(ctx, f, tab, rand.New(rand.NewPCG(*seed, round)), selected, releases, *needSplit)
		}
		tab.finish()
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		fmt.Fprintln(stdout, "\nFAILED:", err)
		return 1
	}
	return 0
}

func playAll(ctx context.Context, f *fleet.Fleet, tab *table, rng *rand.Rand, list []trial, releases []*release, needSplit bool) error {
	turn := rng.IntN(len(backupCounts))
	for _, from := range releases {
		for _, t := range list {
			if from != nil {
				t.name = from.commit + " " + t.name
			} else if t.backups == 0 {
				turn++
				t.backups = backupCounts[turn%len(backupCounts)]
				t.name += fmt.Sprint(", backups ", t.backups)
			}
			if err := newLab(f, tab, rng, t).run(ctx, from, needSplit); err != nil {
				return fmt.Errorf("%s: %w", t.name, err)
			}
		}
	}
	return errors.Join(tab.errs...)
}
