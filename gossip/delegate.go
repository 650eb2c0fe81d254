package gossip

import (
	"bytes"
	"fmt"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/internal/base/tasks"
)

// delegate is a Gossip with the methods that memberlist calls. It calls those for events with
// its lock held, and the others from several goroutines.
type delegate Gossip

// NodeMeta returns this node's metadata.
func (d *delegate) NodeMeta(int) []byte { return d.meta }

// LocalState returns this node's state for another member.
func (d *delegate) LocalState(join bool) []byte {
	if d.cfg.LocalState == nil || !d.life.Enter() {
		return nil
	}
	defer d.life.Exit()
	return d.cfg.LocalState(join)
}

// MergeRemoteState takes another member's state.
func (d *delegate) MergeRemoteState(b []byte, join bool) {
	if d.cfg.MergeState == nil || len(b) == 0 || !d.life.Enter() {
		return
	}
	defer d.life.Exit()
	d.cfg.MergeState(b, join)
}

// NotifyJoin takes a member that is new or back.
func (d *delegate) NotifyJoin(n *memberlist.Node) { d.happened(Joined, n) }

// NotifyUpdate takes a member whose metadata changed.
func (d *delegate) NotifyUpdate(n *memberlist.Node) { d.happened(Updated, n) }

// NotifyLeave takes a member that left or failed.
func (d *delegate) NotifyLeave(n *memberlist.Node) {
	kind := Failed
	if hasLeft(listOf((*Gossip)(d)), n.Name) {
		kind = Left
	}
	d.happened(kind, n)
	if kind == Failed || len((*Gossip)(d).Members()) == 0 {
		tasks.Signal(d.missing)
	}
}

func (d *delegate) happened(kind Kind, n *memberlist.Node) {
	if n.Name != d.cfg.ID {
		d.members.happened(kind, Member{ID: n.Name, Addr: n.Address(), Meta: bytes.Clone(n.Meta)}) // n is memberlist's
	}
}

// NotifyAlive refuses a member that cannot exist.
func (d *delegate) NotifyAlive(n *memberlist.Node) error {
	switch {
	case len(n.Name) == 0 || len(n.Name) > maxID:
		return fmt.Errorf("its name has %d bytes, not 1 to %d", len(n.Name), maxID)
	case len(n.Meta) > MaxMeta:
		return fmt.Errorf("its metadata of %d bytes is over the limit of %d", len(n.Meta), MaxMeta)
	case len(n.Addr) != 4 && len(n.Addr) != 16, n.Addr.IsUnspecified(), n.Addr.IsMulticast(), n.Port == 0:
		return fmt.Errorf("its address %x port %d is not that of a host", []byte(n.Addr), n.Port)
	case !d.members.hasRoomFor(n.Name):
		return fmt.Errorf("there are %d members, which is the limit", MaxMembers)
	}
	return nil
}
