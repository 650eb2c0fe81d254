package gossip

import (
	"fmt"
	"net"
	"net/netip"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/internal/base/tasks"
)

// A host with several networks may have to guess the address that it advertises, because no name in Config.Join resolves
// yet. So until the node first announces itself to a member, it chooses again whenever it learns more. A memberlist
// cannot change its address, so each change replaces the memberlist.

// newList starts a memberlist that advertises at, or the transport's own address if at is invalid. It shuts down the
// previous memberlist. The caller holds the mutex g.turn.
func (g *Gossip) newList(at netip.AddrPort) error {
	d, e := (*delegate)(g), g.newEndpoint(at)
	c := tune()
	c.Name, c.Transport, c.Delegate, c.Events, c.Alive, c.Logger = g.cfg.ID, e, d, d, d, g.log
	c.Ping = g.udp
	list, err := memberlist.Create(c)
	if err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	g.addr.Store(new(list.LocalNode().Address()))
	g.endpoint.Store(e)
	if old := g.list.Swap(list); old != nil {
		return old.(*memberlist.Memberlist).Shutdown()
	}
	return nil
}

// listOf returns g's memberlist, or nil until that has started. It is no method, because if a field or method of Gossip
// named the type, each package that can reach a Gossip would compile memberlist's generic B-tree again.
func listOf(g *Gossip) *memberlist.Memberlist {
	list, _ := g.list.Load().(*memberlist.Memberlist)
	return list
}

// reconsider chooses the advertised address again, unless it is final. A valid reachedAt is the local address that a
// joining node has connected to. The choice then takes that address into account, and becomes final.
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

// advertise replaces the host part of this node's advertised address. It does nothing if host is invalid or unchanged.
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

// beforeJoin is called when a joining node has connected to the given local address. It returns once the advertised
// address is final, or this node has closed.
func (g *Gossip) beforeJoin(local net.Addr) {
	at, err := netip.ParseAddrPort(local.String())
	if err != nil || g.final.Load() {
		return
	}
	done := make(chan struct{})
	// reconsider may need the mutex g.turn, which Shut holds while it waits for our caller. So it runs in a goroutine.
	g.spawn(func() {
		defer close(done)
		g.reconsider(at.Addr().Unmap())
	})
	tasks.Await(g.life.Context(), done, nil)
}

// commit makes the advertised address final, because the memberlist behind e is about to send it to another node.
// It returns false if that memberlist has been replaced, and so has an outdated address.
func (g *Gossip) commit(e *endpoint) bool {
	if !g.final.Load() {
		g.choosing.Lock()
		defer g.choosing.Unlock()
		g.final.Store(true)
	}
	return g.endpoint.Load() == e
}
