//go:build long

package patience

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// joinBeside starts a node that is told of only one member.
func (tr *trial) joinBeside(name string, member *harness.SimNode) *harness.SimNode {
	return tr.JoinWith(tr.Host(), name, func(c *cluster.Config) { c.Join = []string{member.GossipAddr()} })
}

// Two nodes that have never met resume. Each has heard that the other was lost, and waits for its writes.
func TestSimStrangersAwaitEachOther(t *testing.T) {
	eachSeed(t, fivePatient, strangersResume)
}

var fivePatient = shape{nodes: 5, backups: 1, patience: time.Minute}

func strangersResume(tr *trial) {
	tr.pause(0)
	tr.Drop(tr.nodes[0])
	tr.must(tr.write(1, &tr.accounts[0][0], ""))
	time.Sleep(8 * time.Second) // gossip gives it up
	joiner := tr.joinBeside("joiner", tr.nodes[1])
	time.Sleep(time.Second)
	joiner.Freeze()
	time.Sleep(8 * time.Second)
	tr.Kill(tr.nodes[4])
	time.Sleep(time.Second)
	tr.resume(0)
	tr.Use(tr.nodes[0])
	time.Sleep(time.Second)
	joiner.Thaw()
	time.Sleep(recovery)
	tr.readAll(0, 1)
}
