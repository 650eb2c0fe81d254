//go:build long

package journal

import (
	"testing"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// In these scenarios any time passes between BeginChange and Commit. The scripts are those of a Commit that goes ahead
// at once, because any other is a Change.
var pendingScenarios = []scenario{
	{"a pending change waits, and its writer dies", 1, two, 4, [2]script{pendingChangeAt(nodeA)}, []event{crash(nodeA), dropDead(nodeB, nodeA)}},
	{"a node joins during a pending change", 2, two, 3, [2]script{pendingChangeAt(nodeA)}, []event{
		join(nodeC, nodeB), learn(nodeB, nodeC), learn(nodeA, nodeC),
	}},
	{"a member returns during a pending change", 2, three, 1, [2]script{pendingChangeAt(nodeA)}, []event{
		both(drop(nodeA, nodeC), drop(nodeB, nodeC)), readmit(nodeB, nodeC), meet(nodeC, nodeB), readmit(nodeA, nodeC),
	}},
}

func TestSearchOfPendingChanges(t *testing.T) {
	for _, sc := range pendingScenarios {
		if violation, _ := search(&sc); violation != "" {
			t.Errorf("%s: %s", sc.name, violation)
		}
	}
}

func pendingChangeAt(id protocol.Member) script {
	const timeout = 1500 * time.Millisecond
	goesAhead := step{"finds that its change still runs", func(w *world, th *thread) bool {
		n := w.nodes[id]
		if n == nil || !n.stillRuns(th.promise.less(timeout), &n.table, w.hasAuthority(id), w.now) {
			return false
		}
		th.promise.until = w.now + timeout // the deadline of commitInTime
		return true
	}}
	return script{id, []step{begin(id, "id"), goesAhead, commitInTime}}
}
