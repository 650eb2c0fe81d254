package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/tests/chaos/call"
	"github.com/peercache/peercache/tests/tools/fleet"
)

const (
	// fullMemory is the Memory of a full node. Its share of fullSessions stays far below their reserve.
	fullMemory   = 8 << 20
	fullSessions = 3000
	// fullBatch is how many calls travel in one request while nodes are filled or audited.
	fullBatch = 100
)

// fullTrials returns the trials in which loaded pages fill all memory, and keep coming. No session may be lost.
// Small pages are evicted in more slots. Few large ones leave the extra backups filled until a merge needs their room.
func fullTrials() []trial {
	all := []trial{
		{name: "full, 2 of 5 pause", nodes: 5, pageSize: 16_000, rate: 250, play: onFullNodes(pauseTwoFull)},
		{name: "full, 2 join 3 and 1 pauses", nodes: 3, pageSize: 64_000, rate: 50, play: onFullNodes(pauseNewNodes)},
		{name: "full, 2 join 3 and crash", nodes: 3, pageSize: 64_000, rate: 50, play: onFullNodes(crashNewNodes)},
		{name: "full, reboot of 3", nodes: 3, pageSize: 4000, saves: true, play: onFullNodes(rebootFull)},
	}
	for i := range all {
		all[i].program = replicaProgram
		all[i].backups = 1
	}
	return all
}

func onFullNodes(script func(context.Context, *lab, *fullShop)) func(context.Context, *lab) {
	return func(ctx context.Context, l *lab) {
		w := newFullShop(l)
		l.measure = w.results
		w.use(l.nodes)
		l.c.AwaitBackups(ctx, l.nodes)
		l.checkStage(ctx, w, "before the trouble")
		script(ctx, l, w)
		l.c.AwaitBackups(ctx, l.nodes)
		w.use(l.nodes)
		w.audit(ctx)
	}
}

func pauseTwoFull(ctx context.Context, l *lab, w *fullShop) {
	defer w.keepLoading(ctx, l.nodes)()
	l.nodes = l.pick(len(l.nodes)) // in a random order
	l.pauseAndAwait(ctx, seconds(5+3*l.rng.Float64()), l.nodes[:2])
}

func pauseNewNodes(ctx context.Context, l *lab, w *fullShop) {
	joined := joinOldNodes(ctx, l, w)
	defer w.keepLoading(ctx, l.nodes)()
	l.pauseAndAwait(ctx, 4*time.Second, joined[:1])
	l.pauseAndAwait(ctx, 4*time.Second, joined[1:])
}

func crashNewNodes(ctx context.Context, l *lab, w *fullShop) {
	joined := joinOldNodes(ctx, l, w)
	w.turnPagesOver(ctx)
	l.nodes = l.nodes[:len(l.nodes)-len(joined)]
	defer w.keepLoading(ctx, l.nodes)()
	for _, n := range joined {
		fleet.Must(n.Process.Kill())
	}
	l.c.AwaitBackups(ctx, l.nodes)
}

func rebootFull(ctx context.Context, l *lab, _ *fullShop) {
	fleet.Must(l.f.StopAll(ctx, l.nodes, 0))
	nodes, err := l.f.StartAll(ctx, l.nodes)
	fleet.Must(err)
	l.nodes = nodes
	l.c.AwaitReady(ctx, l.nodes)
}

// joinOldNodes waits until the nodes are old enough to keep extra backups, and returns two that have joined them.
func joinOldNodes(ctx context.Context, l *lab, w *fullShop) []*fleet.Node {
	fleet.Pause(ctx, roster.NewFor)
	old := len(l.nodes)
	defer w.keepLoading(ctx, l.nodes)()
	l.add(ctx, "new1")
	l.add(ctx, "new2")
	l.c.AwaitBackups(ctx, l.nodes)
	w.use(l.nodes)
	return l.nodes[old:]
}

// pauseAndAwait pauses some of the nodes, and returns when they are back and all slots have their backups.
func (l *lab) pauseAndAwait(ctx context.Context, length time.Duration, nodes []*fleet.Node) {
	l.notef("%v paused at %s for %.1f s", namesOf(nodes), time.Now().Format(clockTime), length.Seconds())
	for _, n := range nodes {
		fleet.Must(n.SetPaused(true))
	}
	fleet.Pause(ctx, length)
	for _, n := range nodes {
		fleet.Must(n.SetPaused(false))
	}
	l.c.AwaitBackups(ctx, l.nodes)
}

// fullShop is the workload for full nodes: sessions that must stay, and pages that nobody reads twice.
type fullShop struct {
	callers
	c        *fleet.Client
	pageSize int
	rate     int     // of keepLoading, in pages a second
	sessions *logins // belongs to its worker while that runs
}

func newFullShop(l *lab) *fullShop {
	return &fullShop{c: l.c, pageSize: l.trial.pageSize, rate: l.trial.rate, sessions: newLogins(call.SCS, l.rng)}
}

func (w *fullShop) start(ctx context.Context) {
	w.repeat(func() bool {
		return w.onAny(func(n *fleet.Node) bool { return w.visit(ctx, n, w.sessions.next()) })
	})
	w.repeat(func() bool {
		return w.onAny(func(n *fleet.Node) bool { return w.note(n, 2, 0, w.loadPages(ctx, n, 2)) })
	})
}

// check also logs users in until there are fullSessions, and fills the nodes with new pages.
func (w *fullShop) check(ctx context.Context) {
	for len(w.sessions.live) < fullSessions {
		var calls []call.Call
		for range fullBatch {
			calls = append(calls, w.sessions.login())
		}
		if !w.onAny(func(n *fleet.Node) bool { return w.visit(ctx, n, calls...) }) {
			return
		}
	}
	w.turnPagesOver(ctx)
	w.checkCold(ctx)
	w.audit(ctx)
}

// checkCold makes sure that the trial tests cold entries.
func (w *fullShop) checkCold(ctx context.Context) {
	for _, n := range w.nodes {
		bytes, err := w.c.ColdBytes(ctx, n)
		fleet.Must(err)
		if bytes < fullMemory/2 {
			fleet.Must(fmt.Errorf("%s is full, and has only %d bytes of cold entries", n.Name, bytes))
		}
	}
}

// audit reads each session on one of the nodes.
func (w *fullShop) audit(ctx context.Context) {
	for calls := range slices.Chunk(w.sessions.audit(), fullBatch) {
		w.onAny(func(n *fleet.Node) bool { return w.visit(ctx, n, calls...) })
	}
}

// visit makes calls with sessions, counts each mistake, and reports whether there was none.
func (w *fullShop) visit(ctx context.Context, n *fleet.Node, calls ...call.Call) bool {
	begin := time.Now()
	results, err := post(ctx, w.c, n, calls...)
	if err != nil {
		return w.note(n, len(calls), time.Since(begin), err)
	}
	each := time.Since(begin) / time.Duration(len(calls))
	right := true
	for i, c := range calls {
		if !w.note(n, 1, each, w.sessions.record(c, results[i])) {
			right = false
		}
	}
	return right
}

// turnPagesOver loads more bytes of pages than all nodes have memory.
func (w *fullShop) turnPagesOver(ctx context.Context) {
	for range fullMemory/(fullBatch*w.pageSize) + 1 {
		for _, n := range w.nodes {
			fleet.Must(w.loadPages(ctx, n, fullBatch))
		}
	}
}

// keepLoading has each node load pages until stop is called. The nodes are in trouble, so loads may wait or fail.
func (w *fullShop) keepLoading(ctx context.Context, nodes []*fleet.Node) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var loading sync.WaitGroup
	for _, n := range nodes {
		tick := time.Tick(time.Second * time.Duration(len(nodes)) / time.Duration(w.rate))
		for range maxOpenVisits {
			loading.Go(func() { // ends with stop
				for {
					select {
					case <-tick:
						_ = w.loadPages(ctx, n, 1)
					case <-ctx.Done():
						return
					}
				}
			})
		}
	}
	return func() {
		cancel()
		loading.Wait()
	}
}

func (w *fullShop) loadPages(ctx context.Context, n *fleet.Node, count int) error {
	results, err := post(ctx, w.c, n, slices.Repeat([]call.Call{{Op: call.LoadPage, Size: w.pageSize}}, count)...)
	for _, r := range results {
		if r.Err != "" {
			return fmt.Errorf("loading a page on %s: %s", n.Name, r.Err)
		}
	}
	return err
}
