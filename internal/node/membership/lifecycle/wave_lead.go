package lifecycle

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/membership/waves"
	"github.com/peercache/peercache/internal/protocol"
)

// leader coordinates the waves of joins and leaves, while this node is the active member with the lowest ID.
type leader struct {
	cfg   *Config
	waves *Waves

	mu      sync.Mutex // guards what follows; no other lock is taken under it
	planner waves.Planner
	running bool
}

// enlist adds a node's join or leave to the next wave. It returns false if this node is not the leader, or does not know
// that node yet.
func (l *leader) enlist(step waves.Step) bool {
	v := l.cfg.Members.View()
	if v.WaveLeader() != l.cfg.ID || !slices.Contains(v.Table.Reach, step.ID) {
		return false
	}
	l.mu.Lock()
	l.planner.Enlist(l.cfg.Clock.Uptime(), step)
	running := l.running
	l.running = true
	l.mu.Unlock()
	return running || l.cfg.Tasks.Go(l.run) // ends when no node waits
}

func (l *leader) run(ctx context.Context) {
	began := l.cfg.Clock.Uptime()
	for ctx.Err() == nil {
		l.cfg.Stall()
		v := l.cfg.Members.View()
		order, nodes := l.next(v)
		if nodes == nil {
			return
		}
		yes := l.poll(ctx, v, nodes, order)
		if l.report(v, order, yes) {
			l.launch(ctx, order)
			began = l.cfg.Clock.Uptime()
		}
		tasks.Sleep(ctx, pollPause(l.cfg.Clock.Uptime()-began)*time.Duration(1+len(nodes)/16))
	}
}

// next returns the planner's next order and the nodes to send it to. If there are no nodes, this node has stopped leading.
func (l *leader) next(v *members.View) (waves.Order, []protocol.Member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if v.WaveLeader() != l.cfg.ID {
		l.planner = waves.Planner{}
	}
	order, more := l.planner.Next(l.cfg.Clock.Uptime(), v.Table)
	if !more {
		l.running = false
		return order, nil
	}
	order.Table = v.Table.MembersDigest
	nodes := slices.Concat(v.Table.Active, l.planner.Waiting())
	slices.Sort(nodes)
	return order, slices.Compact(nodes)
}

// poll sends an order to the nodes, and returns which answered yes. It does not wait for joiners outside the wave, which
// may have been left out for being slow.
func (l *leader) poll(ctx context.Context, v *members.View, nodes []protocol.Member, order waves.Order) (yes map[protocol.Member]bool) {
	l.mu.Lock()
	timeout := cmp.Or(l.planner.ClosesIn(l.cfg.Clock.Uptime()), members.TellFor)
	l.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var needed []protocol.Member
	for _, id := range nodes {
		if v.Has(id) || order.Has(id) {
			needed = append(needed, id)
		} else {
			l.cfg.Tasks.Single(task{"order", id}, func(ctx context.Context) { l.waves.ask(ctx, id, order) })
		}
	}
	return l.waves.askAll(ctx, needed, order)
}

func (l *leader) report(v *members.View, order waves.Order, yes map[protocol.Member]bool) (goes bool) {
	if l.cfg.Members.View().Table.Digest != v.Table.Digest {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.planner.Report(l.cfg.Clock.Uptime(), v.Table, order, yes)
}

// launch tells the nodes of a wave to join or leave now, and waits until the routing table shows it, or a timeout.
func (l *leader) launch(ctx context.Context, order waves.Order) {
	var movers []protocol.Member
	for _, s := range order.Steps {
		movers = append(movers, s.ID)
	}
	l.cfg.Log.Debug("cluster: a wave has copied ahead", "nodes", len(movers))
	if len(movers) > 1 {
		order.Op = waves.Expect
		telling, cancel := context.WithTimeout(ctx, roster.WaveWait(len(movers))/3)
		l.waves.askAll(telling, l.cfg.Members.View().Table.Reach, order)
		cancel()
	}
	l.waves.askAll(ctx, movers, waves.Order{Op: waves.Go})

	ctx, cancel := context.WithTimeout(ctx, roster.WaveWait(len(movers)))
	defer cancel()
	for v := l.cfg.Members.View(); ctx.Err() == nil && order.IsPending(v.Table); v = l.cfg.Members.View() {
		tasks.Await(ctx, v.Replaced, nil)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.planner.Done(order)
}

// pollPause returns the pause before the next poll: an eighth of the time waited so far, between 1 ms and
// members.LongestPollPause.
func pollPause(waited time.Duration) time.Duration {
	return min(max(waited/8, time.Millisecond), members.LongestPollPause)
}
