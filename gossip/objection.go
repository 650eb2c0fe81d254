package gossip

import (
	"strings"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
)

// A suspect objects by gossip, and a member that misses the objection declares it dead. Each node passes news on
// only six times in a small cluster, so among nine nodes that happens in about one of 2,000 stalls.
// A second objection takes other random paths.
const (
	// smallCluster is the most nodes for which that holds. Among more, memberlist sends news twice as often.
	smallCluster = 9
	// objectAgainAfter lets the first objection spread, because the second one replaces it.
	objectAgainAfter = 300 * time.Millisecond
)

// objections has a value if this node has objected to a suspicion.
type objections chan struct{}

// read takes a line of memberlist's log, which is its only report of an objection.
func (o objections) read(line string) {
	if strings.HasPrefix(line, "gossip: Refuting a suspect message") {
		tasks.Signal(o)
	}
}

// repeatObjections ends with the node.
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
		_ = list.UpdateNode(noWait) // the error only says that it did not wait
	}
}
