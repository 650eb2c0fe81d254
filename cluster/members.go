package cluster

import (
	"cmp"
	"errors"
	"slices"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/members"
	"github.com/peercache/peercache/cluster/internal/roster"
)

// Member is what a node knows about a member.
type Member struct {
	Name   string `json:"name"`
	Gossip string `json:"gossip"`
	Peer   string `json:"peer"`
	State  string `json:"state"` // "joining", "alive", "leaving" or "dead"
	Self   bool   `json:"self"`
	Zone   string `json:"zone,omitempty"` // see Config.Zone
}

var stateNames = [...]string{roster.Joining: "joining", roster.Active: "alive", roster.Leaving: "leaving", roster.Left: "leaving"}

// Members lists all members by name, this node included. A member that was lost is listed as
// dead for a minute, unless it is back. Clients are not listed.
func (n *Node) Members() []Member {
	list := members.Query(n.members, func(r *roster.Roster) (list []Member) {
		add := func(rec *roster.Record, state string) {
			list = append(list, Member{Name: rec.Name, Gossip: rec.Gossip, Peer: rec.Peer, State: state, Self: rec.ID == n.id, Zone: rec.Zone})
		}
		for _, rec := range r.Others() {
			add(&rec, stateNames[rec.State])
		}
		if self := r.Self(); !n.cfg.Client {
			add(&self, stateNames[self.State])
		}
		for _, rec := range r.Lost(n.clock.Uptime()) {
			add(&rec, "dead")
		}
		return list
	})
	slices.SortFunc(list, func(a, b Member) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Peer, b.Peer))
	})
	return list
}

// Ring returns how many slots each member owns by the table. The keys are the members' names.
func (n *Node) Ring() map[string]int {
	v, counts := n.members.View(), make(map[string]int)
	for slot := range cache.Slots {
		if owner := v.Owner(slot); owner != nil {
			counts[owner.Name]++
		}
	}
	return counts
}

// Holders returns the names of the members that hold a slot by the table: its owner, and then
// its backups. Slots are numbered from 0, see Stats.Slots.
func (n *Node) Holders(slot int) []string {
	v := n.members.View()
	if slot < 0 || slot >= cache.Slots {
		return nil
	}
	var names []string
	for _, h := range v.Ring.Holders(slot) {
		names = append(names, v.Holders[h].Name)
	}
	return names
}

// Ready returns nil while the node takes its full part. Otherwise it says why not: the node
// is joining, leaving or closed, its process was stopped a moment ago, or too few members answer for
// Config.Fence. It may also have found fewer members than Config.MinMembers, or be alone because the
// others refuse it. Or other nodes cannot reach it at the addresses that it advertises, see
// Config.Advertise. It takes some seconds to find that out. A client is ready while a member serves it.
func (n *Node) Ready() error {
	switch {
	case n.shut.Load():
		return ErrClosed
	case n.quit.Load():
		return errors.New("cluster: leaving")
	}
	if err := cmp.Or(n.members.Joiner.NameError(), n.members.Reach.AddressError()); err != nil {
		return err
	}
	select {
	case <-n.joined:
		if err := n.members.Shortage(); err != nil || n.authority.MayAnswer() {
			return err
		}
		return errors.New("cluster: the process was stopped, and is asking the members what it missed")
	default:
		return errors.New("cluster: joining")
	}
}
