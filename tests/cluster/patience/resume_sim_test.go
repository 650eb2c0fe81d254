package patience

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
)

// In these stories a node resumes, and others are out of reach.

var two = shape{nodes: 2, backups: 1}

func TestSimWriterDiesDuringThePause(t *testing.T) { eachSeed(t, two, writerDies) }

func writerDies(tr *trial) {
	tr.pause(0)
	tr.writeAll(1, "")
	tr.Kill(tr.nodes[1])
	tr.resume(0)
	time.Sleep(recovery)
	tr.readAll(0)
	if tr.nodes[0].Stats().SlotsLost == 0 {
		tr.Errorf("no loss is counted")
	}
}

func TestSimWriterDiesDuringTheMerge(t *testing.T) { eachSeed(t, two, writerDiesInMerge) }

func writerDiesInMerge(tr *trial) {
	tr.pause(0)
	tr.writeAll(1, "")
	tr.resume(0)
	for tr.nodes[1].Stats().Members == 1 {
		time.Sleep(50 * time.Microsecond)
	}
	tr.Kill(tr.nodes[1])
	time.Sleep(recovery)
	tr.readAll(0)
}

// The writer comes back after the resumed node has given up on it. The writer keeps all its entries.
func TestSimWriterIsSilentBeyondThePatience(t *testing.T) {
	eachSeed(t, two, func(tr *trial) {
		tr.pause(0)
		tr.must(tr.write(1, &tr.accounts[0][0], ""))
		tr.pause(1)
		tr.resume(0)
		time.Sleep(cluster.DefaultPatience + recovery)
		tr.mayLose = true
		tr.readAll(0)
		tr.resume(1)
		time.Sleep(recovery)
		tr.mayLose = false
		tr.readAll(0, 1)
	})
}

// The backups of the dead node have its writes, so the paused nodes keep the entries that only they have.
func TestSimDeadWriterHasHeirs(t *testing.T) {
	eachSeed(t, five, func(tr *trial) {
		tr.loseFirstTwo()
		tr.Kill(tr.nodes[2])
		time.Sleep(time.Second)
		tr.resumeAll()
		time.Sleep(recovery)
		tr.readAll(0, 3)
	})
}

func TestSimPausedNodesHaveFastClocks(t *testing.T) { eachSeed(t, five, pausedHaveFastClocks) }

// The others have seen none of the versions that only the paused nodes have.
func pausedHaveFastClocks(tr *trial) {
	a := &account{key: tr.keysOfFirstTwo("ledger", 1)[0]}
	tr.nodes[0].Host.JumpClock(time.Minute)
	tr.nodes[1].Host.JumpClock(time.Minute)
	time.Sleep(10 * time.Second)
	tr.must(tr.write(0, a, "logged in"))
	tr.loseFirstTwo()
	tr.must(tr.write(2, a, ""))
	tr.resumeAll()
	time.Sleep(recovery)
	tr.must(tr.read(0, a))
}
