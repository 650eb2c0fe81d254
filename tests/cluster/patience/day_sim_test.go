//go:build long

package patience

import (
	"context"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// In these stories two of five nodes are cut off for a day, and return. The majority has a copy of each entry.

var fiveWithQuorum = shape{nodes: 5, backups: 2, fence: 3}

func TestSimMinorityReturnsAfterADay(t *testing.T) {
	eachSeed(t, fiveWithQuorum, func(tr *trial) { cutOffTwo(tr, passDay) })
}

// The new process and the other node of the minority merge their copies, so the majority's copies do not descend from theirs.
func TestSimMinorityRestartsAfterADay(t *testing.T) {
	eachSeed(t, fiveWithQuorum, func(tr *trial) { cutOffTwo(tr, passDay, restartLast) })
}

func TestSimMinorityRestartsBeforeADay(t *testing.T) {
	eachSeed(t, fiveWithQuorum, func(tr *trial) { cutOffTwo(tr, restartLast, passDay) })
}

// passDay pauses all nodes, because a day of heartbeats takes too long to simulate.
func passDay(tr *trial) {
	tr.pause(0, 1, 2, 3, 4)
	time.Sleep(roster.MissingFor)
	tr.resumeAll()
	time.Sleep(2 * roster.RememberAfter)
}

func restartLast(tr *trial) {
	old := tr.nodes[4]
	tr.Kill(old)
	tr.nodes[4] = tr.StartOn(old.Host, old.Name(), tr.Addrs(), nil)
	tr.Use(tr.nodes[4])
	time.Sleep(time.Minute)
}

// cutOffTwo takes the steps during a partition. The majority writes before and after them.
func cutOffTwo(tr *trial, steps ...func(*trial)) {
	const untouched = 1128
	tr.Fill(untouched)
	ctx, cleared := context.Background(), tr.nodes[0].C
	keys := harness.FillCache(tr.T, cleared, 100)
	majority, minority := tr.nodes[:3], tr.nodes[3:]
	tr.Net.Split(harness.HostsOf(majority), harness.HostsOf(minority), simnet.BlackHole)
	tr.Apart(majority)
	writeSome(tr, 0, "second")
	writeSome(tr, 1, "")
	for _, step := range steps {
		step(tr)
	}
	writeSome(tr, 2, "")
	tr.must(cleared.Clear(ctx))
	time.Sleep(10 * time.Minute) // the majority forgets these deletions

	tr.Net.Heal()
	tr.Agreed()
	time.Sleep(recovery)
	tr.NoneLost(untouched)
	tr.readAll(0, 3)
	if back, err := cleared.GetMany(ctx, keys); len(back) > 0 || err != nil {
		tr.Errorf("%d cleared values are back: %v", len(back), err)
	}
}

// writeSome writes one key of each client, or deletes it.
func writeSome(tr *trial, key int, value string) {
	for c := range tr.accounts {
		tr.must(tr.write(0, &tr.accounts[c][key], value))
	}
}
