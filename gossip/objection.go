package gossip

import (
	"strings"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
)

// A node that is suspected of failure refutes that by gossip, and a member that misses the refutation declares it dead.
// In a small cluster each node retransmits a message only six times, so a refutation is sometimes missed. The node
// therefore sends a second one, which takes other random paths.
const (
	// smallCluster is the largest cluster in which a node repeats its refutation of a suspicion. In larger ones,
	// memberlist retransmits each message twice as often.
	smallCluster = 9
	// objectAgainAfter is the delay before a node refutes a suspicion again. It lets the first refutation spread, because
	// the second one replaces it in memberlist's queue.
	objectAgainAfter = 300 * time.Millisecond
)

// objections is signaled when this node has refuted a suspicion that it has failed.
type objections chan struct{}

// read signals o if a line of memberlist's log reports a refuted suspicion. memberlist has no callback for that.
func (o objections) read(line string) {
	if strings.HasPrefix(line, "gossip: Refuting a suspect message") {
		tasks.Signal(o)
	}
}

// repeatObjections gossips again that this node is alive, shortly after it has refuted a suspicion, if the cluster has
// at most smallCluster members. It runs until the node closes.
func (g *Gossip) repeatObjections(objected objections) {
	for {
		select {
		case <-objected:
		case <-g.life.Context().Done():
			return
		}
		select {
		case <-time.After(objectAgainAfter):
			g.objectAgain()
		case <-g.life.Context().Done():
			return
		}
	}
}

func (g *Gossip) objectAgain() {
	g.turn.Lock()
	defer g.turn.Unlock()
	if g.life.Context().Err() != nil || g.left {
		return
	}
	if list := listOf(g); list.NumMembers() <= smallCluster {
		_ = list.UpdateNode(noWait) // the error only says that UpdateNode did not wait for the broadcast
	}
}
