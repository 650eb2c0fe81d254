//go:build long

package node_test

import (
	"context"
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
)

// An attacker that has the secret can read and write all entries. But it cannot speak for
// another member, and it does no harm after it has gone.

// attacker is a process with the secret.
type attacker struct {
	*wire.Conn
	identity
}

// identity is the record of a member and what signs it.
type identity struct {
	rec    roster.Record
	signer *wire.Credentials
}

func (i *identity) append(b []byte) []byte { return i.rec.Append(b, i.signer) }

func newAttacker(t *testing.T, n *cluster.Node) *attacker {
	t.Helper()
	a := &attacker{identity: invented(t, "attacker", "127.0.0.1:1")}
	var err error
	if a.Conn, err = a.dial(n, a.rec.ID); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	return a
}

// invented returns the record of a member that has a key and no process.
func invented(t *testing.T, name, peer string) identity {
	t.Helper()
	c, err := wire.NewCredentials(harness.TestSecret, nil)
	if err != nil {
		t.Fatal(err)
	}
	return identity{roster.Record{
		Speaks: codec.Protocol, ID: roster.IDOf(c.Identity()), State: roster.Active, Name: name, Gossip: peer, Peer: peer,
		Settings: roster.Settings{Backups: cluster.DefaultBackups, MaxValue: cluster.DefaultMaxValue},
	}, c}
}

// dial connects to a node and claims an incarnation.
func (a *attacker) dial(n *cluster.Node, id protocol.Member) (*wire.Conn, error) {
	hello := peers.Hello(id, peers.Label(node.Of(n).Inside().Config.Cluster), n.Name())
	accept := func([]byte, ed25519.PublicKey) error { return nil }
	return wire.Dial(context.Background(), n.PeerAddr(), wire.Config{Protocol: codec.Protocol, Credentials: a.signer, Hello: hello, Accept: accept}, func(*wire.Conn, wire.Request) {})
}

// tells sends a node what the attacker claims to know about members and generations.
func (a *attacker) tells(n *cluster.Node, gen uint64, others ...identity) error {
	b := binary.AppendUvarint(nil, uint64(1+len(others)))
	for _, r := range append([]identity{a.identity}, others...) {
		b = r.append(b)
	}
	var gens []protocol.ScopeGeneration
	if gen > 0 {
		gens = []protocol.ScopeGeneration{{Generation: protocol.Generation{Count: gen, Raiser: 666}}}
	}
	b = roster.AppendMissing(codec.AppendGenerations(b, gens, node.Of(n).Inside().Caches), nil, 0)
	b = roster.LossReport{}.Append(b, 0) // no member is awaited
	b = binary.AppendUvarint(b, 0)       // it tells no time
	_, _, err := a.Call(context.Background(), codec.KindMembers, b, harness.Slowest)
	return err
}

// No Clear could raise a generation that is near the highest number.
func TestImpossibleGenerations(t *testing.T) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 2, harness.WithSecret(harness.TestSecret))
	caches := harness.OpenAll(t, nodes, "c")
	a := newAttacker(t, nodes[0])
	a.rec.State = roster.Joining
	for _, count := range []uint64{math.MaxUint64, 1 << 63, uint64(time.Now().Add(time.Hour).UnixMicro())} {
		if err := caches[0].Set(ctx, "k", []byte("v")); err != nil {
			t.Fatal(err)
		}
		if err := a.tells(nodes[0], count); (err != nil) != (count >= 1<<63) {
			t.Errorf("%d clears: error %v", count, err)
		}
		for i, c := range caches {
			if err := c.Set(ctx, "k", []byte("v")); err != nil {
				t.Errorf("%d clears: %v", count, err)
			}
			if err := c.Clear(ctx); err != nil {
				t.Errorf("%d clears: %v", count, err)
			}
			if v, err := caches[1-i].Get(ctx, "k"); err == nil {
				t.Errorf("%d clears: %q survives a Clear", count, v)
			}
		}
	}
}

// Nobody can speak for another member: not on a connection, not with a record that it passes
// on, and not by gossip.
func TestNobodySpeaksForAnother(t *testing.T) {
	nodes := harness.StartNodes(t, 2, harness.WithSecret(harness.TestSecret))
	victim := nodes[1]
	a := newAttacker(t, nodes[0])
	a.rec.State = roster.Joining
	if c, err := a.dial(nodes[0], node.Of(victim).Inside().ID); err == nil {
		_, _, err = c.Call(context.Background(), codec.KindMembers, nil, harness.Slowest)
		c.Close()
		t.Errorf("it connects as another, error %v", err)
	} else if !strings.Contains(err.Error(), "accept") {
		t.Error(err)
	}
	forged := identity{node.Of(victim).Inside().Members.Self(), a.signer}
	forged.rec.State = roster.Left
	if err := a.tells(nodes[0], 0, forged); err == nil {
		t.Error("a goodbye in another's name is believed")
	}
	state := forged.append(nil)
	for _, kind := range []gossip.Kind{gossip.Updated, gossip.Left} {
		node.Of(nodes[0]).Inside().Members.OnGossip(gossip.Event{Kind: kind, Member: gossip.Member{ID: members.GossipID(&forged.rec), Addr: forged.rec.Gossip, Meta: state}})
	}
	own := node.Of(victim).Inside().Members.Self() // memberlist lets everybody say that somebody leaves
	node.Of(nodes[0]).Inside().Members.OnGossip(gossip.Event{Kind: gossip.Left, Member: gossip.Member{ID: members.GossipID(&own), Addr: own.Gossip, Meta: own.Append(nil, node.Of(victim).Inside().Peers.Credentials())}})
	harness.Eventually(t, "it is found out that the victim lives", func() bool {
		return !members.Query(node.Of(nodes[0]).Inside().Members, func(r *roster.Roster) bool { return r.Detector.Suspects(node.Of(victim).Inside().ID) })
	})
	if node.Of(nodes[0]).Inside().Peers.Get(node.Of(victim).Inside().ID) == nil {
		t.Error("the victim is taken for gone")
	}
	harness.WaitAgreed(t, nodes...)
}

// An attacker can invent members. Nodes do not connect to them, keep a bounded number, and still
// let others in.
func TestInventedMembers(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	var dials atomic.Int64
	go func() { // ends with ln
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			dials.Add(1)
			_ = c.Close()
		}
	}()
	n := harness.StartNodes(t, 1, harness.WithSecret(harness.TestSecret))[0]
	a := newAttacker(t, n)
	a.rec.State = roster.Joining
	list := make([]identity, gossip.MaxMembers+100)
	for i := range list {
		list[i] = invented(t, fmt.Sprint("x", i), ln.Addr().String())
		list[i].rec.State = roster.Joining
	}
	if err := a.tells(n, 0, list...); err != nil {
		t.Fatal(err)
	}
	if got := len(node.Of(n).Inside().Members.Others()); got > gossip.MaxMembers || got < gossip.MaxMembers/2 { // the attacker's port refuses, so it may be gone
		t.Errorf("it has %d members", got)
	}
	other := harness.StartNode(t, "other", []*cluster.Node{n}, harness.WithSecret(harness.TestSecret))
	harness.WaitActive(t, other)
	if got := dials.Load(); got > 0 {
		t.Errorf("%d of them are connected to", got)
	}
}

// Nodes tell each other all that they know of members in one frame. If somebody could make
// that too long, nobody could join any more.
func TestLongRecords(t *testing.T) {
	n := harness.StartNodes(t, 1, harness.WithSecret(harness.TestSecret))[0]
	a := newAttacker(t, n)
	a.rec.State = roster.Joining
	for i := range 2 {
		list := make([]identity, 150)
		for j := range list {
			list[j] = invented(t, fmt.Sprint("x", i, "-", j), strings.Repeat("x", 30_000))
		}
		if err := a.tells(n, 0, list...); err == nil {
			t.Error("records of 60,000 bytes are taken")
		}
	}
	if size := len(node.Of(n).Inside().Members.Knowledge()); size > peers.MaxFrame {
		t.Errorf("what it knows has %d bytes, which is over the limit of %d", size, peers.MaxFrame)
	}
	harness.WaitActive(t, harness.StartNode(t, "other", []*cluster.Node{n}, harness.WithSecret(harness.TestSecret)))
}
