package cluster

import (
	"context"
	"testing"
	"time"
)

func TestEvents(t *testing.T) { virtual(t, testEvents) }

func testEvents(t *bubble) {
	nodes := startNodes(t, 1, nil)
	ch, end := nodes[0].Events()
	defer end()
	next := func() Event {
		select {
		case e := <-ch:
			return e
		case <-time.After(30 * time.Second):
			t.Fatal("no event")
			return Event{}
		}
	}
	nodes = append(nodes, startNode(t, "n2", nodes, nil))
	if e := next(); e.Kind != MemberJoined || e.Name != "n2" {
		t.Errorf("%+v", e)
	}
	if e := next(); e.Kind != HandedOver || e.Slots != nodes[1].Stats().SlotsActive {
		t.Errorf("%+v; the ring is %v", e, nodes[1].Ring())
	}
	waitAgreed(t, nodes...)
	n := startNode(t, "late", nodes, nil)
	if e := next(); e.Kind != MemberJoined || e.Name != "late" || e.Peer != n.PeerAddr() {
		t.Errorf("%+v", e)
	}
	owned := n.Ring()["late"]
	if e := next(); e.Kind != HandedOver || e.Slots == 0 || e.Slots >= owned {
		t.Errorf("%+v; the ring is %v", e, n.Ring())
	}
	leaving, _ := n.Events()
	if err := n.Leave(context.Background()); err != nil {
		t.Fatal(err)
	}
	if e := <-leaving; e.Kind != HandedOver || e.Slots != owned {
		t.Errorf("the leaving node got %+v, want %d slots", e, owned)
	}
	if e := next(); e.Kind != MemberLeft || e.Name != "late" {
		t.Errorf("%+v", e)
	}
	if err := nodes[1].Close(); err != nil { // as a crash looks to the others
		t.Fatal(err)
	}
	if e := next(); e.Kind != MemberFailed || e.Name != nodes[1].Name() {
		t.Errorf("%+v", e)
	}
	if all := nodes[0].Members(); len(all) != 2 || all[1].Name != nodes[1].Name() || all[1].State != "dead" {
		t.Errorf("members %+v", all)
	}
}
