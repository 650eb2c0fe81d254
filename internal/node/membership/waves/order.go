package waves

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// Step is one node's join or leave. It has all that is needed to compute the next ring, because the receiver may not know
// the node yet.
type Step struct {
	ID      protocol.Member
	To      roster.State // Active or Leaving
	Name    string
	Zone    string
	Backups int
	Within  time.Duration // how soon a node with a deadline needs the copying to begin, or 0
}

// StepOf returns the Step that takes node to the state to, which is Active or Leaving.
func StepOf(node *roster.Record, to roster.State) Step {
	return Step{ID: node.ID, To: to, Name: node.Name, Zone: node.Zone, Backups: node.Backups}
}

// Joins reports whether the node is about to turn active.
func (s Step) Joins() bool { return s.To == roster.Active }

// isPending reports whether the routing table t still has the node in its state from before the step.
func (s Step) isPending(t *protocol.Table) bool {
	if s.Joins() {
		return slices.Contains(t.Reach, s.ID) && !slices.Contains(t.Members, s.ID)
	}
	return slices.Contains(t.Active, s.ID)
}

// Op says what a request of codec.KindWave asks for. The answer comes at once, and says yes or no.
type Op uint8

// The requests. Those from Gather to Go come from the wave's leader.
const (
	Enlist  Op = iota + 1 // asks the leader to add the sender's join or leave to a wave
	Gather                // stop copying ahead, and answer whether all own slots are served
	Copy                  // copy ahead for the ring after the steps, and answer whether that is done
	Expect                // the steps are about to happen, so make one routing table for all of them
	Go                    // join or leave now
	GiveUp                // stop waiting for the wave's remaining steps, because the sender has no time left
	Settled               // answer whether all own slots are served and backed up
)

// Order is a request of codec.KindWave, with which nodes coordinate a wave of joins and leaves.
type Order struct {
	Op    Op
	Table uint64 // the digest of the sender's table
	Steps []Step
}

// Has reports whether the node id joins or leaves in one of the order's steps.
func (o Order) Has(id protocol.Member) bool {
	return slices.ContainsFunc(o.Steps, func(s Step) bool { return s.ID == id })
}

// IsPending reports whether one of the order's joins or leaves has not taken effect in the routing table t.
func (o Order) IsPending(t *protocol.Table) bool {
	return slices.ContainsFunc(o.Steps, func(s Step) bool { return s.isPending(t) })
}

// States returns the state that each node of the wave is about to have.
func (o Order) States() map[protocol.Member]roster.State {
	states := make(map[protocol.Member]roster.State, len(o.Steps))
	for _, s := range o.Steps {
		states[s.ID] = s.To
	}
	return states
}

// Append encodes an order.
func (o Order) Append(b []byte) []byte {
	b = append(b, byte(o.Op))
	b = binary.BigEndian.AppendUint64(b, o.Table)
	b = binary.AppendUvarint(b, uint64(len(o.Steps)))
	for _, s := range o.Steps {
		b = codec.AppendMember(b, s.ID)
		b = append(b, byte(s.To))
		b = codec.AppendString(b, s.Name)
		b = codec.AppendString(b, s.Zone)
		b = binary.AppendUvarint(b, uint64(s.Backups))
		b = codec.AppendDuration(b, s.Within)
	}
	return b
}

// DecodeOrder reads an order.
func DecodeOrder(b []byte) (Order, error) {
	d := codec.NewDecoder(b)
	o := Order{Op: Op(d.Byte()), Table: d.Uint64()}
	for range d.UpTo(maxJoiners + maxLeavers) {
		s := Step{ID: d.Member(), To: roster.State(d.Byte()), Name: d.String(), Zone: d.String(), Backups: d.UpTo(roster.MaxBackups)}
		s.Within = d.Duration()
		if !s.valid() {
			return Order{}, codec.ErrMalformed
		}
		o.Steps = append(o.Steps, s)
	}
	if o.Op < Enlist || o.Op > Settled {
		d.Fail()
	}
	return o, d.Err()
}

func (s Step) valid() bool {
	knownState := s.To == roster.Active || s.To == roster.Leaving
	return knownState && s.Name != "" && len(s.Name) <= roster.MaxName && len(s.Zone) <= roster.MaxZone
}
