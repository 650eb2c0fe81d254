//go:build long

package calls

import (
	"context"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestEvents(t *testing.T) { harness.Virtual(t, testEvents) }

func testEvents(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 1, nil)
	ch, end := nodes[0].Events()
	defer end()
	next := func() cluster.Event {
		select {
		case e := <-ch:
			return e
		case <-time.After(30 * time.Second):
			t.Fatal("no event")
			return cluster.Event{}
		}
	}
	nodes = append(nodes, harness.StartNode(t, "n2", nodes, nil))
	if e := next(); e.Kind != cluster.MemberJoined || e.Name != "n2" {
		t.Errorf("%+v", e)
	}
	harness.WaitAgreed(t, nodes...)
	n := harness.StartNode(t, "late", nodes, nil)
	if e := next(); e.Kind != cluster.MemberJoined || e.Name != "late" || e.Peer != n.PeerAddr() {
		t.Errorf("%+v", e)
	}
	if err := n.Leave(context.Background()); err != nil {
		t.Fatal(err)
	}
	if e := next(); e.Kind != cluster.MemberLeft || e.Name != "late" {
		t.Errorf("%+v", e)
	}
	if err := nodes[1].Close(); err != nil { // as a crash looks to the others
		t.Fatal(err)
	}
	if e := next(); e.Kind != cluster.MemberFailed || e.Name != nodes[1].Name() {
		t.Errorf("%+v", e)
	}
	if all := nodes[0].Members(); len(all) != 2 || all[1].Name != nodes[1].Name() || all[1].State != "dead" {
		t.Errorf("members %+v", all)
	}
}
