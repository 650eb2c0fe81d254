package gossip

import (
	"fmt"
	"net"
	"net/netip"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/internal/base/tasks"
)

// A host with several networks may have to guess the address that it advertises, because no name in
// Config.Join has an address yet. So until the node first tells a member about itself, it chooses again
// whenever it knows more. memberlist cannot change its address, so a new one takes its place.

// newList starts a memberlist that advertises at, or the network's address if at is invalid. The caller
// holds the turn.
func (g *Gossip) newList(at netip.AddrPort) error {
	d, e := (*delegate)(g), g.newEndpoint(at)
	c := tune()
	c.Name, c.Transport, c.Delegate, c.Events, c.Alive, c.Logger = g.cfg.ID, e, d, d, d, g.log
	c.Ping = g.udp
	list, err := memberlist.Create(c)
	if err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	addr := list.LocalNode().Address()
	g.addr.Store(&addr)
	g.endpoint.Store(e)
	if old := g.list.Swap(list); old != nil {
		return old.(*memberlist.Memberlist).Shutdown()
	}
	return nil
}

// listOf returns nil until memberlist has started. No field or method of Gossip names its type, or each package that can
// reach a Gossip would compile memberlist's generic B-tree again.
func listOf(g *Gossip) *memberlist.Memberlist {
	list, _ := g.list.Load().(*memberlist.Memberlist)
	return list
}

// reconsider chooses the advertised address again, unless it is final. If reachedAt is valid, a node has
// come to that address to join, and the choice is the last.
func (g *Gossip) reconsider(reachedAt netip.Addr) {
	if g.final.Load() {
		return
	}
	g.choosing.Lock()
	defer g.choosing.Unlock()
	if g.final.Load() || g.members.hadAny() || g.life.Context().Err() != nil {
		return
	}
	var hints []netip.Addr
	for _, s := range g.Seeds() {
		if at, err := netip.ParseAddrPort(s.Addr); err == nil {
			hints = append(hints, at.Addr())
		}
	}
	if reachedAt.IsValid() {
		hints = append(hints, reachedAt)
		defer g.final.Store(true)
	}
	if len(hints) > 0 {
		g.advertise(g.cfg.Readvertise(hints))
	}
}

// advertise changes the host of this node's address, if that is valid and another one.
func (g *Gossip) advertise(host netip.Addr) {
	g.turn.Lock()
	defer g.turn.Unlock()
	old, err := netip.ParseAddrPort(g.Addr())
	if err != nil || !host.IsValid() || host == old.Addr() || g.left || g.life.Context().Err() != nil {
		return
	}
	if err := g.newList(netip.AddrPortFrom(host, old.Port())); err != nil {
		g.cfg.Logger.Error("gossip: the advertised address cannot be changed", "err", err)
	}
}

// beforeJoin is called when another node has come to a local address to exchange members. It returns when
// the address is final, or the node closed.
func (g *Gossip) beforeJoin(local net.Addr) {
	at, err := netip.ParseAddrPort(local.String())
	if err != nil || g.final.Load() {
		return
	}
	done := make(chan struct{})
	g.spawn(func() { // Shut holds the turn while it waits for the caller
		defer close(done)
		g.reconsider(at.Addr().Unmap())
	})
	tasks.Await(g.life.Context(), done, nil)
}

// commit makes the address final, because a memberlist is about to tell it to another node. It returns
// false if that memberlist has been replaced.
func (g *Gossip) commit(e *endpoint) bool {
	if !g.final.Load() {
		g.choosing.Lock()
		defer g.choosing.Unlock()
		g.final.Store(true)
	}
	return g.endpoint.Load() == e
}
