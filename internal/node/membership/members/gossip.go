package members

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/membership/roster"
)

// StartGossip begins to look for members, and starts the goroutines that send heartbeats and detect pauses of the process.
// cfg has the addresses, the label and the keys. The caller closes the result.
func (m *Members) StartGossip(cfg gossip.Config) (*gossip.Gossip, error) {
	self := m.Self()
	cfg.ID, cfg.Meta, cfg.Logger = GossipID(&self), self.Append(nil, m.cfg.Peers.Credentials()), m.cfg.Log
	cfg.Foreign = func(label string) string { return peers.Foreign(cfg.Label, label) }
	cfg.LocalState = func(bool) []byte { return m.differences.gossipState() }
	cfg.MergeState = func(b []byte, _ bool) { m.OnGossipState(b) }
	cfg.OnEvent = m.OnGossip
	if choose := cfg.Readvertise; choose != nil {
		started := make(chan struct{})
		defer close(started)
		cfg.Readvertise = func(hints []netip.Addr) netip.Addr {
			<-started
			return m.moveTo(choose(hints))
		}
	}
	g, err := gossip.Start(cfg)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err) // err already names the setting that is wrong
	}
	m.gossip.Store(g)
	m.Update(func(r *roster.Roster, _ time.Duration) { r.SetAddrs(g.Addr(), self.Peer) })
	m.spreadState()
	m.cfg.Tasks.Go(m.watchdog.watch)
	m.cfg.Tasks.Go(m.detector.heartbeat)
	m.cfg.Tasks.Go(m.backupLeases.renewLease)
	m.cfg.Tasks.Go(m.watchdog.timeTicks)
	m.cfg.Tasks.Go(func(ctx context.Context) { m.reach.Watch(ctx, m.cfg.Tasks.Beat) })
	return g, nil
}

// Gossip returns the node's gossip. It is nil before StartGossip, and on a client.
func (m *Members) Gossip() *gossip.Gossip { return m.gossip.Load() }

// LeaveGossip tells gossip that this node has left. Members whose protocol is too old to connect to it would otherwise take
// it for crashed, and delay their writes. If there are any, LeaveGossip pushes its signed leave notice instead of leaving,
// because gossip spreads no metadata of a node that has left.
func (m *Members) LeaveGossip(ctx context.Context) error {
	g := m.gossip.Load()
	if Query(m, (*roster.Roster).TooOld) == nil {
		return g.Leave(ctx)
	}
	answers := g.Refresh()
	var errs []error
	for range cap(answers) {
		select {
		case err := <-answers:
			errs = append(errs, err)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return errors.Join(errs...)
}

// moveTo changes the host of both advertised addresses, and returns it. Call it only while no member knows this node yet.
func (m *Members) moveTo(host netip.Addr) netip.Addr {
	self := m.Self()
	at := func(addr string) string {
		_, port, _ := net.SplitHostPort(addr)
		return net.JoinHostPort(host.String(), port)
	}
	if host.IsValid() && at(self.Gossip) != self.Gossip {
		m.Update(func(r *roster.Roster, _ time.Duration) { r.Move(at(self.Gossip), at(self.Peer)) })
		m.cfg.Log.Info("cluster: advertising another address, in the network of the other nodes", "gossip", at(self.Gossip), "peer", at(self.Peer))
	}
	return host
}

// GossipID returns a member's name in gossip. It includes the member's ID, so it differs after each restart.
func GossipID(r *roster.Record) string {
	return r.Name + "/" + strconv.FormatUint(uint64(r.ID), 16)
}

// OnGossip handles gossip's report that a member has joined, changed, left or failed.
func (m *Members) OnGossip(e gossip.Event) {
	m.cfg.Stall()
	m.hear(e)
}

// hear tells the roster what gossip says about a member.
func (m *Members) hear(e gossip.Event) {
	d := codec.NewDecoder(e.Member.Meta)
	rec := roster.DecodeRecord(&d)
	if d.Err() != nil {
		m.cfg.Log.Warn("cluster: a member's metadata is malformed", "member", e.Member.ID)
		return
	}
	if !m.Believes(&rec) || GossipID(&rec) != e.Member.ID {
		m.cfg.Log.Warn("cluster: a member's metadata was not written by that member", "member", e.Member.ID)
		return
	}
	rec.Gossip = e.Member.Addr
	m.reach.NoteRecord(&rec)
	// Anybody can forge gossip's leave event. So treat it as a suspected failure, unless the signed record says Left too.
	if e.Kind == gossip.Failed || e.Kind == gossip.Left && rec.State != roster.Left {
		m.detector.confirmDead(rec.ID)
		return
	}
	heard := func(r *roster.Roster, now time.Duration) { r.Heard(now, roster.FromGossip, rec) }
	// Deliver a leave notice in the background: it may be delayed, and gossip's next event may be an urgent failure.
	if rec.State == roster.Left {
		tell := m.news.addLeaveNotice(heard)
		m.cfg.Tasks.Go(func(context.Context) { tell() })
		return
	}
	m.news.add(heard)
	// Gossip reports joins one by one. Delivering them in the background lets a burst of them make one routing table.
	if e.Kind == gossip.Joined {
		m.cfg.Tasks.Go(func(context.Context) { m.Update(m.news.tell) })
		return
	}
	m.Update(m.news.tell)
}

// GossipListsMember reports whether gossip knows an active or leaving node that is not gone. The roster hears of it a little later.
func (m *Members) GossipListsMember() bool {
	return slices.ContainsFunc(m.gossip.Load().Members(), func(g gossip.Member) bool {
		d := codec.NewDecoder(g.Meta)
		rec := roster.DecodeRecord(&d)
		usable := d.Err() == nil && GossipID(&rec) == g.ID
		isGone := func(r *roster.Roster) bool { return r.Gone(rec.ID) }
		return usable && rec.InTable() && !Query(m, isGone) && m.Believes(&rec)
	})
}

// OnGossipState merges the state that another node has sent by gossip: how often each cache was cleared, and with which
// options that node has opened its caches.
func (m *Members) OnGossipState(b []byte) {
	d := codec.NewDecoder(b)
	gens := codec.DecodeGenerations(&d, m.cfg.Caches)
	if d.Err() != nil {
		m.cfg.Log.Warn("cluster: state from gossip is malformed")
		return
	}
	m.cfg.Caches.MergeAll(gens)
	member := d.String()
	if !Query(m, func(r *roster.Roster) bool { return r.Members.DialsLater(member) }) {
		m.reach.NoteExchange(member)
	}
	m.differences.CompareOpened(member, &d)
}

// spreadState puts this node's record into its gossip metadata. One caller does so at a time,
// so that the newest record comes last.
func (m *Members) spreadState() {
	m.spreading <- struct{}{} // acquire the lock, which is only held briefly
	defer func() { <-m.spreading }()
	me := m.Self()
	if err := m.gossip.Load().SetMeta(me.Append(nil, m.cfg.Peers.Credentials())); err != nil {
		m.cfg.Log.Warn("cluster: gossip did not take this node's state", "err", err)
	}
}
