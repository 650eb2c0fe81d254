package patience

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// In these stories, replicas are paused or cut off during a deploy. No process dies, and every Leave must return nil.

var twoWithFolders = shape{nodes: 2, backups: 1, folders: true}

var deployStories = map[string]struct {
	shape shape
	story func(*trial)
}{
	"the other one is paused": {two, func(tr *trial) {
		tr.endure(tr.pausing(0, 0, 3*time.Second), tr.leaving(200*ms, 1))
	}},
	"the other one is paused, with the fence": {shape{nodes: 2, backups: 1, fence: 2, spares: 1}, func(tr *trial) {
		tr.endure(tr.pausing(0, 0, 3*time.Second), tr.leaving(200*ms, 1), tr.starting(5*time.Second, 2))
	}},
	"the other one is paused, with data folders": {twoWithFolders, func(tr *trial) {
		tr.endure(tr.pausing(0, 0, 8*time.Second), tr.leaving(200*ms, 1))
	}},
	"one is cut off": {three, func(tr *trial) {
		tr.endure(tr.isolating(0, 5*time.Second), tr.leaving(500*ms, 1))
	}},
	"two pause and two leave": {shape{nodes: 6, backups: 1}, func(tr *trial) {
		tr.endure(tr.pausing(0, 0, 7*time.Second), tr.pausing(1, 0, 7*time.Second), tr.leaving(2*time.Second, 2, 3))
	}},
	"two pause and one starts": {shape{nodes: 5, backups: 1, spares: 1}, func(tr *trial) {
		tr.endure(tr.pausing(0, 0, 7*time.Second), tr.pausing(1, 0, 7*time.Second), tr.starting(500*ms, 5))
	}},
	"all others are replaced during a pause": {shape{nodes: 3, spares: 2}, func(tr *trial) {
		tr.endure(tr.pausing(0, 0, 12*time.Second), tr.replacingOthers(false))
	}},
	"all others are replaced during a partition": {shape{nodes: 3, backups: 1, spares: 2}, func(tr *trial) {
		tr.endure(tr.isolating(0, 12*time.Second), tr.replacingOthers(false))
	}},
	"the new ones are paused when a partition ends": {shape{nodes: 3, backups: 1, spares: 2}, func(tr *trial) {
		pauseBoth := func() { tr.pause(3, 4) }
		resumeLater := func() {
			time.Sleep(12 * time.Second)
			tr.resumeAll()
		}
		tr.endure(tr.isolating(0, 9*time.Second), inTurn(tr.replacingOthers(false), func() { time.Sleep(2 * time.Second) }, pauseBoth, resumeLater))
	}},
	"all others vanish during a pause": {shape{nodes: 3, spares: 2}, func(tr *trial) {
		tr.endure(tr.pausing(0, 0, 12*time.Second), tr.replacingOthers(true))
	}},
}

// replacingOthers returns a fault that replaces the nodes 1 and 2, when they have gone on without node 0.
func (tr *trial) replacingOthers(vanish bool) func() {
	return inTurn(tr.replacing(6*time.Second, []int{3}, []int{1}, vanish), tr.replacing(0, []int{4}, []int{2}, vanish))
}

func TestSimDeployAmidTrouble(t *testing.T) {
	for name, c := range deployStories {
		t.Run(name, func(t *testing.T) { eachSeed(t, c.shape, withoutCrashes(c.story)) })
	}
}

// withoutCrashes also checks that the first node takes no member that has left for crashed.
func withoutCrashes(story func(*trial)) func(*trial) {
	return func(tr *trial) {
		events, stop := tr.nodes[0].Events()
		defer stop()
		story(tr)
		for len(events) > 0 {
			if e := <-events; e.Kind == cluster.MemberFailed && strings.Contains(e.Why, "refuses") {
				tr.Errorf("%s counts as failed: %s", e.Name, e.Why)
			}
		}
	}
}

func TestSimLeaveFailsIfNobodyComes(t *testing.T) { eachSeed(t, two, leaveFailsIfNobodyComes) }

func leaveFailsIfNobodyComes(tr *trial) {
	tr.pause(0)
	tr.Apart(tr.nodes[1:])
	time.AfterFunc(2*time.Second, func() { tr.writeAll(1, "while it waits") })
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	err := tr.nodes[1].Leave(ctx)
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "silent (n1)") {
		tr.Errorf("Leave: %v, want an error that names the silent member", err)
	}
	tr.resume(0)
	tr.mayLose = true // but it must not serve what the leaver has overwritten
	time.Sleep(recovery)
	tr.readAll(0)
}

func TestSimLeaveSavesInTimeIfNobodyComes(t *testing.T) {
	eachSeed(t, twoWithFolders, func(tr *trial) {
		tr.pause(0)
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		err := tr.nodes[1].Leave(ctx)
		if err == nil || !strings.Contains(err.Error(), "silent (n1)") || !strings.Contains(err.Error(), "the file is saved") {
			tr.Errorf("Leave: %v, want an error that names the silent member and the file", err)
		}
		if end, _ := ctx.Deadline(); time.Until(end) < 3*time.Second {
			tr.Errorf("only %v of 10 s were left for the file", time.Until(end))
		}
	})
}

func TestSimLastNodeLeavesAfterThePatience(t *testing.T) {
	eachSeed(t, two, func(tr *trial) {
		tr.Crash(true, tr.nodes[0])
		begin := time.Now()
		tr.Leave(tr.nodes[1])
		if took := time.Since(begin); took < cluster.DefaultPatience || took > cluster.DefaultPatience+recovery {
			tr.Errorf("Leave took %v, want the patience", took)
		}
	})
}

// Below the fence a node has no quorum lease, but it has witnessed the goodbyes.
func TestSimFencedNodesLeaveInTurn(t *testing.T) { eachSeed(t, fiveFenced, leaveInTurn) }

var fiveFenced = shape{nodes: 5, backups: 1, fence: 3}

func leaveInTurn(tr *trial) {
	for node := range tr.nodes {
		begin := time.Now()
		tr.stop(node, true)
		if took := time.Since(begin); took > recovery {
			tr.Errorf("the Leave of node %d took %v", node, took)
		}
	}
}

// A member that is back may fall silent again before its entries are merged.
func TestSimDoubtOutlastsAShortReturn(t *testing.T) { eachSeed(t, five, doubtOutlastsAShortReturn) }

func doubtOutlastsAShortReturn(tr *trial) {
	tr.loseFirstTwo()
	tr.resumeAll()
	harness.Eventually(tr.T, "both are back", func() bool { return tr.nodes[2].Stats().Members == 5 })
	tr.pause(0, 1)
	tr.endure(func() {
		time.Sleep(5 * time.Second)
		tr.resumeAll()
	})
}
