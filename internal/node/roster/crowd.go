package roster

import "github.com/peercache/peercache/internal/protocol"

// If many nodes start at once, connecting each to all others takes more processor time than they have. So in a crowd, a
// joiner dials only the joiners of its wave, and leaves it to the members to watch them. Nodes with data folders need each other.

// crowdSize is how many other nodes are no crowd yet.
const crowdSize = 8

// leavesToMembers reports whether another node is such a joiner.
func (r *Roster) leavesToMembers(o *other) bool {
	bothJoin := r.self.State == Joining && o.State == Joining
	return bothJoin && len(r.others) > crowdSize && r.self.Folder == 0
}

// JoinsWith notes that a node is in this node's wave.
func (r *Roster) JoinsWith(id protocol.Member) {
	if o := r.others[id]; o != nil && !o.inSameWave {
		o.inSameWave = true
		r.relink = true
	}
}

func (r *Roster) contactOf(o *other) Contact {
	mayWait := r.leavesToMembers(o)
	return Contact{ID: o.ID, Name: o.Name, Addr: o.Peer, Connect: o.firsthand && (!mayWait || o.inSameWave), MayWait: mayWait}
}

// IgnoresGossipOf reports whether a report of a node's death needs no dial, because its silence decides.
func (r *Roster) IgnoresGossipOf(id protocol.Member) bool {
	o := r.others[id]
	return o != nil && (r.watches(o) || r.leavesToMembers(o))
}

// DialsLater reports whether the node of that name is such a joiner, which does not dial this one yet either.
func (r *Roster) DialsLater(name string) bool {
	for _, o := range r.others {
		if o.Name == name && r.leavesToMembers(o) {
			return true
		}
	}
	return false
}
