// Chaos runs nodes as processes and disturbs them: it kills, stops and restarts them, and
// cuts the network between them. Meanwhile it reads, writes and deletes keys, and counts
// what was lost or wrong.
//
//	go run ./tests/chaos                 # every trial once, about 20 minutes
//	go run ./tests/chaos -minutes 60     # repeat for an hour
//	go run ./tests/chaos -short          # small clusters, about 12 minutes
//	go run ./tests/chaos -only split     # the trials whose name matches
//	go run ./tests/chaos -short -only kill   # a sample, about 2 minutes
//	go run ./tests/chaos -from COMMITS   # upgrades from these releases, oldest first, to this version
//	go run ./tests/chaos -only slow -rounds 10 -parallel 4   # busy, paused and cut off replicas
//
// It prints a table. The exit status is 1 if an entry was lost, a read was wrong, or a call
// failed that must not fail. It prints times but does not judge them, since they depend on
// the machine. Only after slow replicas, errors and waits must end within 3 s.
//
// The trials with a split need Linux and the right to create network namespaces. Without
// these, chaos skips them and says so, or fails with -need-split.
//
// # Files
//
//   - trials.go lists the trials, plan.go runs them all, and lab.go runs one.
//   - slow.go has the trials in which no process dies, deploy.go those with a deploy, and trouble.go runs one of these.
//     visitors.go makes their calls, and history.go judges the answers.
//   - crash.go, restart.go, returns.go and split.go are what happens to the nodes. full.go has the trials in which their memory is full.
//   - quorum.go has the trials in which the nodes need a majority, and no logout may come back.
//   - networks.go cuts the network, and table.go prints the results.
//   - upgrade.go replaces the nodes with another version, which release.go builds.
//     datadirs.go starts this version on the data folders of a release. too_old.go has the releases that it refuses.
//   - kinds.go lists the kinds of values that an upgrade must keep.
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
	var p plan
	short := fs.Bool("short", false, "small clusters and short waits")
	fs.BoolVar(&p.needSplit, "need-split", false, "fail if network namespaces cannot be created")
	minutes := fs.Float64("minutes", 0, "repeat all trials for this long; 0 runs them once")
	fs.Uint64Var(&p.seed, "seed", rand.Uint64(), "seed of all random choices: how many backups a trial has, which nodes are hit, and which keys are called")
	fs.IntVar(&p.rounds, "rounds", 1, "run each trial so many times, also after a failure")
	fs.IntVar(&p.parallel, "parallel", 1, "run so many trials side by side; those that keep the processors busy run alone")
	fs.IntVar(&p.backups, "backups", 0, "backups in the trials whose name does not fix them, except upgrades; 0 leaves that to the trial")
	replicas := fs.Int("replicas", 0, "replicas in the trials whose name begins with slow; 0 leaves that to the trial")
	fs.StringVar(&p.logs, "logs", "", "keep the nodes' logs of failed trials in this folder, and do not print their ends")
	only := fs.String("only", "", "run only trials whose name matches this regular expression")
	commits := fs.String("from", "", "run only the upgrades, from these commits to the working tree; name the oldest first, and separate them by blanks")
	switch err := fs.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err != nil:
		return 2
	case fs.NArg() > 0:
		fmt.Fprintf(stderr, "chaos: want only flags, not %q\n", fs.Args())
		return 2
	case p.rounds < 1 || p.parallel < 1 || p.backups < 0 || *replicas < 0 || *replicas == 1:
		fmt.Fprintln(stderr, "chaos: want at least 1 for -rounds, -parallel and -backups, and at least 2 for -replicas")
		return 2
	}
	matching, err := regexp.Compile(*only)
	if err != nil {
		fmt.Fprintln(stderr, "chaos: -only:", err)
		return 2
	}
	all := slices.Concat(trials(*short), fullTrials(), returnTrials(), quorumTrials(), slowTrials(*replicas, p.backups))
	if *commits != "" {
		all = upgradeTrials()
	}
	p.trials = slices.DeleteFunc(all, func(t trial) bool { return !matching.MatchString(t.name) })
	if len(p.trials) == 0 {
		fmt.Fprintf(stderr, "chaos: -only %q matches no trial\n", *only)
		return 2
	}
	if err := playFor(ctx, &p, *goTool, strings.Fields(*commits), seconds(*minutes*60), stdout); err != nil {
		fmt.Fprintln(stdout, "\nFAILED:", err)
		return 1
	}
	return 0
}

// playFor plays a plan, and repeats it until it fails or the time is over.
func playFor(ctx context.Context, p *plan, goTool string, commits []string, duration time.Duration, stdout io.Writer) (err error) {
	f, err := fleet.New(ctx, goTool)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	p.programs = &programs{goTool: goTool, dir: filepath.Dir(f.Program), built: make(map[string]bool)}
	if len(commits) > 0 {
		p.releases, err = checkOutAll(ctx, goTool, commits, p.programs.dir)
	}
	fmt.Fprintln(stdout, "seed", p.seed)
	tab := newTable(stdout)
	defer tab.finish()
	end := time.Now().Add(duration)
	for round := 0; err == nil && (round == 0 || time.Now().Before(end)); round += p.rounds {
		err = p.play(ctx, f, tab, round)
	}
	return err
}
