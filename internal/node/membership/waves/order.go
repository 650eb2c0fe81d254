package waves

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// Step is a node that joins or leaves. It has all that the next ring needs, because the receiver may not know the node yet.
type Step struct {
	ID      protocol.Member
	To      roster.State // Active or Leaving
	Name    string
	Zone    string
	Backups int
	Within  time.Duration // how soon the copying must begin, because the node has a deadline; 0: it has none
}

// StepOf returns the step with which a node turns Active or Leaving.
func StepOf(node *roster.Record, to roster.State) Step {
	return Step{ID: node.ID, To: to, Name: node.Name, Zone: node.Zone, Backups: node.Backups}
}

// Joins reports whether the node is about to turn active.
func (s Step) Joins() bool { return s.To == roster.Active }

// isPending reports whether the node is still in its old state.
func (s Step) isPending(t *protocol.Table) bool {
	if s.Joins() {
		return slices.Contains(t.Reach, s.ID) && !slices.Contains(t.Members, s.ID)
	}
	return slices.Contains(t.Active, s.ID)
}

// Op says what a request of codec.KindWave asks for. The answer comes at once, and says yes or no.
type Op uint8

// The requests. Those from Gather to Go come from the leader.
const (
	Enlist  Op = iota + 1 // the sender wants to make the one step
	Gather                // stop copying; do you serve all your slots?
	Copy                  // copy for the ring after the steps; are you done?
	Expect                // the steps are about to happen
	Go                    // make your step
	GiveUp                // the sender has no time to wait for the other steps
	Settled               // are all your slots served and backed up?
)

// Order is such a request.
type Order struct {
	Op    Op
	Table uint64 // the digest of the sender's table
	Steps []Step
}

// Has reports whether a node makes one of the steps.
func (o Order) Has(id protocol.Member) bool {
	return slices.ContainsFunc(o.Steps, func(s Step) bool { return s.ID == id })
}

// IsPending reports whether a table lacks one of the steps.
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
