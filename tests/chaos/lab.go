package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// trial is one kind of disturbance, on a new cluster.
type trial struct {
	name  string
	args  []string // more arguments of every node
	nodes int
	keys  int
	rate  int // calls a second
	split bool
	saves bool // the nodes have data folders
	open  bool // the nodes have no secret
	play  func(ctx context.Context, l *lab)

	// backups is the nodes' setting. With 0 an upgrade has the default, and another trial one of backupCounts.
	backups int

	program string // the package that an upgrade runs; its nodes begin with the release
}

// argsWith returns the arguments of a node with so many backups, or with the default for 0.
func (t *trial) argsWith(backups int) []string {
	if backups == 0 {
		return t.args
	}
	return slices.Concat(t.args, []string{"-backups", strconv.Itoa(backups)})
}

// lab runs a trial: it has the cluster, the load on it, and the result. Only one goroutine
// may use it.
type lab struct {
	*fleet.Load
	c     *fleet.Client
	f     *fleet.Fleet
	tab   *table
	rng   *rand.Rand
	trial trial
	nodes []*fleet.Node
	row   row

	measure        func() (seen fleet.Results, longest time.Duration) // for the row
	from           *release                                           // of an upgrade
	released, next build                                              // its programs
}

func newLab(f *fleet.Fleet, tab *table, rng *rand.Rand, t trial) *lab {
	f.Args, f.Wrap = t.argsWith(t.backups), nil
	f.UseFolders(t.saves)
	f.NoSecret = t.open
	c := fleet.NewClient()
	l := &lab{Load: fleet.NewLoad(c, t.keys), c: c, f: f, tab: tab, rng: rng, trial: t, row: row{name: t.name}}
	l.measure = keys{l}.results
	return l
}

// run runs the trial, and leaves no process and no network behind.
func (l *lab) run(ctx context.Context, from *release, needSplit bool) (err error) {
	defer l.c.Close()
	defer l.f.KillAll()
	if l.trial.program != "" {
		if !from.has(l.trial.program) {
			l.tab.skipped(l.trial.name, from.commit+" has no "+l.trial.program)
			return nil
		}
		if l.trial.saves && !from.has(dataFolders) {
			l.tab.skipped(l.trial.name, from.commit+" has no data folders")
			return nil
		}
		l.from = from
		if l.released, l.next, err = from.build(ctx, l.trial.program); err != nil {
			return err
		}
		l.use(l.released)
	}
	if l.trial.split {
		switch err := createNetworks(ctx, l.trial.nodes); {
		case errors.Is(err, errNoNetworks) && !needSplit:
			l.tab.skipped(l.trial.name, err.Error())
			return nil
		case err != nil:
			return err
		}
		defer func() { err = errors.Join(err, removeNetworks()) }()
		l.f.Wrap = inNetwork
	}
	err = fleet.Run(func() {
		for i := range l.trial.nodes {
			l.add(ctx, fmt.Sprint("n", i+1))
		}
		l.c.AwaitReady(ctx, l.nodes)
		l.Use(l.nodes)
		l.Fill(ctx, l.rng)
		l.trial.play(ctx, l)
	})
	l.row.Results, l.row.longest = l.measure()
	l.tab.add(l.row)
	if err != nil {
		for _, line := range l.f.Logs() {
			fmt.Fprintln(l.tab.out, line)
		}
	}
	return err
}

// use makes the nodes that start from now on run a build.
func (l *lab) use(b build) {
	l.f.Program = b.program
	l.f.Args = l.trial.argsWith(min(l.trial.backups, b.maxBackups))
}

// add starts a node and lets it join the others.
func (l *lab) add(ctx context.Context, name string) {
	n, err := l.f.Start(ctx, name, l.nodes)
	fleet.Must(err)
	l.nodes = append(l.nodes, n)
}

// pick removes random nodes from the list of nodes, and returns them.
func (l *lab) pick(count int) []*fleet.Node {
	l.rng.Shuffle(len(l.nodes), func(i, j int) { l.nodes[i], l.nodes[j] = l.nodes[j], l.nodes[i] })
	hit := l.nodes[:count:count]
	l.nodes = l.nodes[count:]
	return hit
}

// notef adds a line to the result.
func (l *lab) notef(format string, args ...any) {
	l.row.notes = append(l.row.notes, fmt.Sprintf(format, args...))
}
