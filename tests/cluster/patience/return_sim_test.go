package patience

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/tests/tools/harness"
)

// returnAfter checks an invariant: the return of a paused node removes nothing that the others serve, and brings back
// nothing that was deleted before the pause or during it. The faults must leave a copy of every slot.
func (tr *trial) returnAfter(faults func(), paused ...int) {
	for i, node := range paused {
		tr.changeAccounts(2 * i)
		tr.serves[node].Store(false)
		tr.Drop(tr.nodes[node])
		tr.pause(node)
		tr.awaitBackups()
		tr.changeAccounts(2*i + 1)
	}
	faults()
	tr.readAll(tr.serving()...)
	for _, node := range paused {
		tr.resume(node)
		tr.serves[node].Store(true)
		tr.Use(tr.nodes[node])
		tr.awaitBackups()
		time.Sleep(recovery)
		tr.readAll(tr.serving()...)
	}
}

// changeAccounts deletes or overwrites one key of each client.
func (tr *trial) changeAccounts(k int) {
	for client := range tr.accounts {
		tr.must(tr.write(tr.serving()[0], &tr.accounts[client][k], []string{"", "second"}[client%2]))
	}
}

func (tr *trial) awaitBackups() {
	tr.Agreed()
	tr.BackedUp(min(tr.shape.backups, len(tr.serving())-1))
}

// crash kills a node, and waits until the backups are rebuilt.
func (tr *trial) crash(node int) {
	tr.serves[node].Store(false)
	tr.Kill(tr.nodes[node])
	tr.platform.unregister(tr.nodes[node])
	tr.awaitBackups()
}

func TestSimReturnAfterTwoCrashes(t *testing.T) {
	eachSeed(t, five, func(tr *trial) {
		tr.returnAfter(func() {
			tr.crash(1)
			tr.crash(2)
		}, 0)
		if tr.nodes[0].Stats().DroppedInDoubt == 0 {
			tr.Errorf("the paused node counts no dropped entry")
		}
	})
}

var crashLooping = shape{nodes: 5, backups: 1, spares: protocol.MaxAncestors}

func TestSimReturnAfterCrashLoop(t *testing.T) { eachSeed(t, crashLooping, returnAfterCrashLoop) }

// Slots change their holders more often than they can list ancestors.
func returnAfterCrashLoop(tr *trial) {
	tr.returnAfter(func() {
		tr.crash(1)
		tr.crash(2)
		for node := tr.shape.nodes; node < len(tr.nodes); node++ {
			tr.start(node)
			tr.awaitBackups()
			tr.crash(node)
		}
	}, 0)
}

func TestSimReturnAfterRandomChanges(t *testing.T) {
	harness.EachSeed(t, 3, func(t *testing.T, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 0))
		sh := shape{nodes: 5 + r.IntN(2), backups: 1 + r.IntN(2), spares: 2 + r.IntN(4), full: seed%3 == 0}
		paused := r.Perm(sh.nodes)[:sh.nodes-4]
		simulate(t, seed, sh, func(tr *trial) {
			tr.returnAfter(func() { tr.replaceAtRandom(r) }, paused...)
		})
	})
}

// replaceAtRandom lets a node crash or leave before the start of each spare one.
func (tr *trial) replaceAtRandom(r *rand.Rand) {
	for spare := tr.shape.nodes; spare < len(tr.nodes); spare++ {
		serving := tr.serving()
		node := serving[r.IntN(len(serving))]
		if harness.OneIn(r, 4) {
			tr.stop(node, false)
		} else {
			tr.crash(node)
		}
		time.Sleep(harness.Between(r, 0, 10*time.Second))
		tr.start(spare)
		tr.awaitBackups()
	}
}
