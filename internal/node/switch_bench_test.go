//go:build long && unix

package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/requests/server"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// BenchmarkSwitch measures what the protocol costs all nodes of a cluster when one more joins
// and leaves again. 100,000 entries are copied ahead. There are no sockets and only one
// goroutine, so the result depends on nothing else. After each millisecond of processor time
// a call begins. How long calls wait is measured in processor time too.
func BenchmarkSwitch(b *testing.B) {
	for _, count := range []int{2, 4, 7} {
		b.Run(fmt.Sprint(count, " and 1"), func(b *testing.B) {
			d := newDesk(b)
			for range count {
				d.join()
			}
			for i := range 100_000 {
				d.put(fmt.Sprint("key", i))
			}
			b.ReportAllocs()
			i := 0
			d.bytes, d.used, d.waits = 0, 0, nil
			for b.Loop() {
				i++
				d.join()
				d.leave()
			}
			b.ReportMetric(float64(d.used.Microseconds())/1000/float64(i), "cpu-ms/op")
			b.ReportMetric(float64(d.bytes)/float64(i), "sent-B/op")
			slices.Sort(d.waits)
			for _, p := range []struct {
				of   float64
				name string
			}{{0.9, "p90-wait-ms"}, {0.99, "p99-wait-ms"}, {1, "longest-wait-ms"}} {
				at := min(int(p.of*float64(len(d.waits))), len(d.waits)-1)
				b.ReportMetric(float64(d.waits[at].Microseconds())/1000, p.name)
			}
		})
	}
}

// cpuTime is what the process has used of the processors.
func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// desk is a cluster of nodes without a network. It carries their messages by hand.
type desk struct {
	t         testing.TB
	nodes     map[protocol.Member]*Node
	order     []*Node
	namespace *registry.Namespace
	made      int
	bytes     int
	used      time.Duration // of the processors, by the switches
	keys      []string

	// While a switch is measured: when the next call comes, which calls wait, and
	// how long others have waited.
	measured bool
	left     int // calls to come
	nextCall time.Duration
	calls    []waitingCall
	waits    []time.Duration
	again    []waitingCall
}

func newDesk(t testing.TB) *desk {
	return &desk{t: t, nodes: make(map[protocol.Member]*Node)}
}

// join adds a node and turns it active.
func (d *desk) join() {
	d.t.Helper()
	d.made++
	cfg := Config{ // the defaults of package cluster
		Name: fmt.Sprint("n", d.made), Backups: 1, MinMembers: 1, Memory: 256 << 20, MaxValue: 1 << 20,
		NearTTL: 5 * time.Second, RequestTimeout: time.Second, JoinWait: 2 * time.Second, Logger: slog.New(slog.DiscardHandler),
		Env: Env{Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no network") }},
	}
	n, err := newNode(cfg, nil)
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { d.close(n) })
	n.Authority.Awake(math.MaxInt64 / 2) // nobody watches whether it was stopped

	if d.namespace, err = n.Caches.Add([]byte("c")); err != nil {
		d.t.Fatal(err)
	}
	for _, o := range d.order {
		o.Members.Heard(roster.FromItself, n.Members.Self())
		n.Members.Heard(roster.FromItself, o.Members.Self())
	}
	d.nodes[n.ID], d.order = n, append(d.order, n)
	d.carry()
	d.copyFor(n)
	d.measure(func() { d.advance(n, roster.Active) })
	d.settled()
}

// measure notes what a change of tables costs.
func (d *desk) measure(change func()) {
	d.measured, d.nextCall, d.left = true, d.used, 300
	d.use(change)
	d.carry()
	d.measured = false
}

// use notes what the processors spend on f.
func (d *desk) use(f func()) {
	began := cpuTime()
	f()
	if d.measured {
		d.used += cpuTime() - began
	}
}

// waitingCall is a call that has come while tables change.
type waitingCall struct {
	key   string
	write bool
	since time.Duration
	next  time.Duration // when it is made, if it is not under way
	at    server.LocalCall
}

// call lets calls come and go on.
func (d *desk) call() {
	if !d.measured || len(d.keys) == 0 {
		return
	}
	now := d.used
	for ; d.nextCall < now && d.left > 0; d.nextCall += time.Millisecond {
		d.left--
		d.calls = append(d.calls, waitingCall{key: d.keys[rand.IntN(len(d.keys))], write: rand.IntN(3) == 0, since: now, next: now})
	}
	d.calls = slices.DeleteFunc(d.calls, func(c waitingCall) bool {
		if c.at == nil && now >= c.next {
			d.make(&c)
		}
		if c.at == nil {
			d.again = append(d.again, c)
			return true
		}
		select {
		case a := <-c.at:
			if a.Status != protocol.NotMine && a.Status != protocol.NotExecuted {
				d.waits = append(d.waits, now-c.since)
				return true
			}
			c.at, c.next = nil, now+5*time.Millisecond
		default:
		}
		d.again = append(d.again, c)
		return true
	})
	d.calls, d.again = append(d.calls, d.again...), d.again[:0]
}

// make makes a call at the owner of its key, by the table of the node that has
// joined or leaves.
func (d *desk) make(c *waitingCall) {
	hash := d.namespace.Hasher.Hash(c.key)
	slot := ring.SlotOf(hash)
	h := d.order[len(d.order)-1].Members.View().Owner(slot)
	n := d.nodes[h.ID]
	c.at = make(server.LocalCall, 1)
	ref, deadline := cache.Ref{Hash: hash, Cache: d.namespace.Number, Key: c.key}, n.Clock.Uptime()+time.Hour
	if c.write {
		n.Slots.Write(slots.Caller{Waiter: c.at}, protocol.WriteCall{Ref: ref, Value: make([]byte, 200), Deadline: deadline}, n.Clock.Uptime())
	} else {
		n.Slots.Get(slots.Caller{Waiter: c.at}, protocol.Get{From: n.ID, Ref: ref, Deadline: deadline}, n.Clock.Uptime())
	}
}

// advance moves a node on to a state. It has no gossip to spread that.
func (d *desk) advance(n *Node, to roster.State) {
	n.Members.Update(func(r *roster.Roster, _ time.Duration) { r.Advance(to) })
}

// leave lets the node that came last leave.
func (d *desk) leave() {
	d.t.Helper()
	n := d.order[len(d.order)-1]
	d.copyWithout(n)
	d.measure(func() { d.advance(n, roster.Leaving) })
	if held := n.Slots.Held(); held > 0 {
		d.t.Fatalf("%d slots are not handed over", held)
	}
	d.advance(n, roster.Left)
	d.order = d.order[:len(d.order)-1]
	delete(d.nodes, n.ID)
	for _, o := range d.order {
		o.Members.Update(func(r *roster.Roster, now time.Duration) { r.Ended(now, n.ID, "goodbye") })
	}
	d.carry()
	d.close(n)
	d.settled()
}

func (d *desk) close(n *Node) {
	if n.Tasks.Context().Err() == nil {
		n.Tasks.Stop()
		n.Tasks.Wait()
		n.Store.Close()
		n.events.close()
	}
}

// carry brings messages from one to the other until there are none.
func (d *desk) carry() {
	d.t.Helper()
	var b []byte
	for idle := 0; ; {
		some := false
		d.call()
		for _, n := range d.nodes {
			for to, l := range n.Peers.All() {
				b, _ = l.Take(b)
				if len(b) > 0 && d.nodes[to] != nil {
					some = true
					d.bytes += len(b)
					d.use(func() { d.nodes[to].Server.OnBatch(n.ID, nil, b) })
					d.call()
				}
			}
		}
		switch {
		case some:
			idle = 0
			continue
		case len(d.calls) == 0:
			return
		case idle == 1000:
			d.t.Fatalf("%d calls wait: %+v", len(d.calls), d.calls[0])
		}
		idle++
		time.Sleep(time.Millisecond) // until a message is sent again
		d.used += time.Millisecond
		for _, n := range d.nodes {
			d.use(func() { n.Slots.Tick(n.Clock.Uptime()) })
		}
	}
}

// settled fails where a slot is not served or not backed up.
func (d *desk) settled() {
	d.t.Helper()
	served, dropped := 0, uint64(0)
	for _, n := range d.order {
		served += n.Slots.Served()
		dropped += n.Peers.Dropped() + n.Peers.Malformed()
	}
	if served != cache.Slots || dropped > 0 {
		d.t.Fatalf("%d slots of %d are served, %d messages were dropped", served, cache.Slots, dropped)
	}
}

// put writes an entry at its owner.
func (d *desk) put(key string) {
	d.keys = append(d.keys, key)
	hash := d.namespace.Hasher.Hash(key)
	slot := ring.SlotOf(hash)
	h := d.order[0].Members.View().Owner(slot)
	n := d.nodes[h.ID]
	n.Slots.Write(slots.Caller{}, protocol.WriteCall{
		Ref: cache.Ref{Hash: hash, Cache: d.namespace.Number, Key: key}, Value: make([]byte, 200), Deadline: n.Clock.Uptime() + time.Hour,
	}, n.Clock.Uptime())
	d.carry()
}

// copyFor copies ahead what a node needs to join.
func (d *desk) copyFor(n *Node) {
	v := d.order[0].Members.View()
	next := n.Config.Env.Rings.InZones(append([]string{n.Config.Name}, v.Ring.Names()...), nil, n.Config.Backups)
	d.copyTo(v, next)
}

// copyWithout copies ahead what others need when a node leaves.
func (d *desk) copyWithout(n *Node) {
	v := n.Members.View()
	var names []string
	for _, o := range d.order {
		if o != n {
			names = append(names, o.Config.Name)
		}
	}
	d.copyTo(v, n.Config.Env.Rings.InZones(names, nil, v.Backups))
}

func (d *desk) copyTo(v *members.View, next *ring.Ring) {
	byName := make(map[string]*Node)
	for _, n := range d.order {
		byName[n.Config.Name] = n
	}
	for slot := range cache.Slots {
		h := v.Owner(slot)
		if h == nil {
			continue
		}
		for _, i := range next.Holders(slot) {
			to := byName[next.Names()[i]]
			held := false
			to.Slots.Look(slot, func(s *protocol.Slot) { held = s.Holds() })
			if to.ID != h.ID && !held {
				d.copySlot(slot, d.nodes[h.ID], to)
			}
		}
	}
}

func (d *desk) copySlot(slot int, from, to *Node) {
	d.t.Helper()
	ask := codec.Copy{Slots: []int{slot}}
	reply, err := from.Contents.OnCopy(nil, to.ID, codec.Append(nil, ask))
	if err != nil {
		d.t.Fatal(err)
	}
	piece, err := codec.DecodeCopyPiece(reply, ask, to.Caches)
	if err != nil || piece.Done != 1 {
		d.t.Fatalf("%d of 1 slot is copied: %v", piece.Done, err)
	}
	to.Slots.Look(slot, func(s *protocol.Slot) { s.Staged(piece.Items, to.Clock.Uptime()) })
}
