// Package reach finds out whether the others reach this node at the addresses that it advertises.
//
// Every node dials every member that gossip names. An exchange of gossip state with another node, a witness,
// proves that it runs and knows of this node, whichever side has dialed. If such exchanges go on and the
// witness never connects, it cannot reach this node. This needs no message of its own, so it works with
// members of any version.
//
// A partition or a pause stops the exchanges too, and a relayed connection counts like a direct
// one. A node that has connected once is never a witness again. So an address that stops working
// later looks like a partition, and is reported as one.
//
// The package owns only that evidence, which package members reports to it. It may call peers and gossip.
package reach

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/timing"
)

const (
	// exchangeGap is the least time between two exchanges of gossip state that both count, so a burst after a pause counts once.
	exchangeGap = 900 * time.Millisecond
	// How many exchanges of gossip state without an incoming connection prove that an address of this node is unreachable.
	peerExchanges   = 5
	sharedExchanges = 2  // for the peer address, if the other node advertises the same one
	gossipExchanges = 15 // for the gossip address, which members probe only now and then
	// exchangesFor is how long after the last exchange of gossip state the count is reset. Seeds are asked every 15 s.
	exchangesFor = time.Minute
	maxWitnesses = 4096
)

// exchanges counts the exchanges of gossip state.
type exchanges struct {
	count int
	last  time.Duration
}

func (e *exchanges) at(now time.Duration) int {
	if now > e.last+exchangesFor {
		return 0
	}
	return e.count
}

func (e *exchanges) add(now time.Duration) {
	if e.count == 0 || now >= e.last+exchangeGap {
		e.count, e.last = e.at(now)+1, now
	}
}

// witness is the evidence on whether one other node can reach this one. It is kept by name, across that node's restarts.
type witness struct {
	exchanges
	state     roster.State // state and peer are from the node's last gossip record
	peer      string
	seen      time.Duration // when the node was last heard of
	reachedUs bool
	weReached bool
	logged    bool // this node has logged that it cannot reach the witness
}

// Config is what Reach needs of the node.
type Config struct {
	Name   string
	Log    *slog.Logger
	Now    func() time.Duration
	Peers  *peers.Peers
	Self   func() roster.Record // returns this node's record, which has the advertised addresses
	Gossip func() *gossip.Gossip
	Stall  func() // lets a test hold up a goroutine, as if the process were paused
}

// Reach collects the evidence on whether other nodes can reach this one. It is safe for concurrent use.
type Reach struct {
	cfg Config

	mu        sync.Mutex          // guards all below; no other lock is taken with it
	witnesses map[string]*witness // by name, because gossip state has only that
	all       exchanges           // counts the exchanges with all other nodes together
	last      string              // the name of the node in the last exchange
	reached   bool                // some other node has connected to this one
}

// New returns a Reach without evidence.
func New(cfg Config) *Reach { return &Reach{cfg: cfg, witnesses: make(map[string]*witness)} }

// witness calls change under the lock with the record of the named node, which it creates if needed. It ignores this node's
// own name and invalid names.
func (r *Reach) witness(name string, change func(w *witness, now time.Duration)) {
	if name == r.cfg.Name || name == "" || len(name) > roster.MaxName {
		return
	}
	now := r.cfg.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	w := r.witnesses[name]
	if w == nil {
		r.makeRoomForWitness()
		w = new(witness)
		r.witnesses[name] = w
	}
	w.seen = now
	change(w, now)
}

// makeRoomForWitness forgets the older half of the known nodes if there are maxWitnesses. It keeps the members, because they
// connected long ago and would not connect again, so they would seem unable to.
func (r *Reach) makeRoomForWitness() {
	all := r.witnesses
	if len(all) < maxWitnesses {
		return
	}
	for _, p := range r.cfg.Peers.All() {
		if w := all[p.Name]; w != nil {
			w.seen = r.cfg.Now()
		}
	}
	names := slices.SortedFunc(maps.Keys(all), func(a, b string) int { return cmp.Compare(all[a].seen, all[b].seen) })
	for _, name := range names[:len(names)/2] {
		delete(all, name)
	}
}

// NoteRecord is told what gossip says about a node.
func (r *Reach) NoteRecord(rec *roster.Record) {
	r.witness(rec.Name, func(w *witness, _ time.Duration) { w.state, w.peer = rec.State, rec.Peer })
}

// NoteExchange is told of each exchange of gossip state with a node that would dial this one.
func (r *Reach) NoteExchange(name string) {
	r.witness(name, func(w *witness, now time.Duration) {
		w.add(now)
		r.all.add(now)
		r.last = name
	})
}

// OnAccepted is told when another node has connected to this one, directly or through a relay.
func (r *Reach) OnAccepted(name string) {
	r.witness(name, func(w *witness, _ time.Duration) { w.reachedUs, r.reached = true, true })
}

// OnConnected is told when this node has a connection to another one.
func (r *Reach) OnConnected(name string) {
	r.witness(name, func(w *witness, _ time.Duration) { w.weReached = true })
}

// AddressError returns an error if other nodes cannot reach this one at what it advertises.
//
// Once some node has reached this one, a joining node that cannot is no reason, unless it advertises the same peer
// address. It just fails to start, and must not make a whole cluster unready. Nor must a dropped member that answers
// only gossip.
func (r *Reach) AddressError() error {
	self, now := r.cfg.Self(), r.cfg.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	unreached := ""
	if !r.reached && r.all.at(now) >= peerExchanges {
		unreached = r.last
	}
	for name, w := range r.witnesses {
		switch {
		case w.reachedUs:
		case w.at(now) >= sharedExchanges && w.peer == self.Peer:
			return fmt.Errorf("cluster: this node and %s both advertise %s, so that one cannot reach this one: check Advertise", name, self.Peer)
		case w.at(now) >= peerExchanges && w.state == roster.Active && (!r.reached || r.isPeer(name)):
			unreached = max(unreached, name)
		}
	}
	if unreached != "" {
		return fmt.Errorf("cluster: %s cannot reach this node at %s: check Advertise, and that the port of Peer is open", unreached, self.Peer)
	}
	if r.all.at(now) >= gossipExchanges && !r.cfg.Gossip().Reached() {
		return fmt.Errorf("cluster: no member reaches this node's gossip at %s: check Advertise, and that the port of Bind is open", self.Gossip)
	}
	return nil
}

func (r *Reach) isPeer(name string) bool {
	for _, p := range r.cfg.Peers.All() {
		if p.Name == name {
			return true
		}
	}
	return false
}

// Watch logs unreachable addresses until ctx ends. Gossip exchanges state only every ten seconds, so Watch triggers more
// exchanges while the evidence is inconclusive.
func (r *Reach) Watch(ctx context.Context, beat *timing.Beat) {
	logged := false
	for range beat.Ticks(ctx, time.Second) {
		r.cfg.Stall()
		err := r.AddressError()
		if err != nil && !logged {
			r.cfg.Log.Error(err.Error())
		} else if err == nil && logged {
			r.cfg.Log.Info("cluster: no node fails to reach this one any more")
		}
		logged = err != nil
		doubt, unreached := r.reviewWitnesses()
		for name, addr := range unreached {
			r.cfg.Log.Warn("cluster: a node runs, but was never reached at the address that it advertises: check its Advertise", "member", name, "addr", addr)
		}
		if doubt && err == nil {
			r.cfg.Gossip().Refresh()
		}
	}
}

// reviewWitnesses reports whether a recent exchange was not followed by a connection. It also
// returns the addresses of the nodes that this one cannot reach, each only once.
func (r *Reach) reviewWitnesses() (doubt bool, unreached map[string]string) {
	const recent = 3 * time.Second
	now := r.cfg.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	doubt = r.all.count > 0 && now < r.all.last+recent && !r.cfg.Gossip().Reached()
	unreached = make(map[string]string)
	for name, w := range r.witnesses {
		count := w.at(now)
		doubt = doubt || !w.reachedUs && count > 0 && count < peerExchanges && now < w.last+recent
		if count >= peerExchanges && !w.weReached && !w.logged {
			w.logged, unreached[name] = true, w.peer
		}
	}
	// In a large cluster, a node that has not connected yet is most likely busy, and further exchanges would add to its load.
	if r.reached && len(r.cfg.Peers.All()) > timing.FewNodes {
		doubt = false
	}
	return doubt, unreached
}
