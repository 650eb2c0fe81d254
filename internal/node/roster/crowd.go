package roster

import (
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// If many nodes start at once, connecting each to all others takes more processor time than they have. So in a crowd,
// two joiners connect only when one of them is in a wave, and only the members watch them. Nodes with data folders need each other earlier.

// leavesToMembers reports whether another node is such a joiner.
func (r *Roster) leavesToMembers(o *other) bool {
	bothJoin := r.self.State == Joining && o.State == Joining
	return bothJoin && len(r.others) > timing.FewNodes && r.self.Folder == 0
}

// PrepareWave notes which nodes are about to turn active. They need connections with all others by then.
func (r *Roster) PrepareWave(steps map[protocol.Member]State) {
	for id, o := range r.others {
		if !o.neededSoon && (steps[id] == Active || steps[r.self.ID] == Active) {
			o.neededSoon = true
			r.relink = true
		}
	}
}

func (r *Roster) contactOf(o *other) Contact {
	mayWait := r.leavesToMembers(o)
	needed := !mayWait || o.neededSoon || r.startsFirst(o)
	return Contact{ID: o.ID, Name: o.Name, Addr: o.Peer, Connect: o.firsthand && needed, MayWait: mayWait}
}

// startsFirst reports whether the others wait for this joiner to begin the cluster. They must notice if its process ends.
func (r *Roster) startsFirst(o *other) bool {
	return !r.anyOther(func(x *other) bool { return x.ID < o.ID || x.InTable() })
}

// IgnoresGossipOf reports whether a report of a node's death needs no dial, because its silence decides.
func (r *Roster) IgnoresGossipOf(id protocol.Member) bool {
	o := r.others[id]
	return o != nil && (r.watches(o) || r.leavesToMembers(o))
}

// DialsLater reports whether the node of that name is such a joiner, which does not dial this one yet either.
func (r *Roster) DialsLater(name string) bool {
	return r.anyOther(func(o *other) bool { return o.Name == name && r.leavesToMembers(o) })
}

// Strained reports whether a crowd seems to lack processors: this node has been late, or several others have been silent.
func (r *Roster) Strained() bool {
	if len(r.others) <= timing.FewNodes {
		return false
	}
	unsteady := r.countOthers(func(o *other) bool { return o.unsteadyFor > 0 })
	return r.Late() || unsteady > timing.FewNodes/2
}
