package roster

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// A member that was dropped for its silence is awaited until the patience is over or its process is gone. Meanwhile it
// counts as a member (quorum.go), and a slot that has lost all its holders answers no misses. Members tell each other whom
// they have lost, because a node that joins or resumes has not seen that.

// maxLosses bounds the losses that a node remembers.
const maxLosses = 256

// Loss is a member that was taken out of the table without its goodbye, and is not in it again.
type Loss struct {
	ID       protocol.Member
	At       time.Duration // on this node's clock
	Patience time.Duration // what is left of it

	closed  bool // its process has ended, and an inquiry is open
	unheard bool // this node has never heard the member, so others know better how long it has been silent
	settled bool // this node has gone on without the member, so it was none in a later pause
}

// noteLoss remembers a loss. If there are too many, it forgets the oldest.
func (r *Roster) noteLoss(loss Loss) {
	r.absent[loss.ID] = &loss
	if len(r.absent) < maxLosses { // Losses adds one
		return
	}
	oldest := &loss
	for _, x := range r.absent {
		if x.At < oldest.At {
			oldest = x
		}
	}
	delete(r.absent, oldest.ID)
}

// IsAwaited reports whether a member that was lost may still come back in time.
func (r *Roster) IsAwaited(id protocol.Member) bool {
	loss := r.absent[id]
	if loss == nil {
		return false
	}
	g := r.gone[id]
	return loss.closed || loss.Patience > 0 && (g == nil || !g.hasEnded())
}

// AwaitsHeir reports whether a node that leaves has to wait: no other member is active, but one is awaited.
func (r *Roster) AwaitsHeir() bool {
	isOther := func(id protocol.Member) bool { return id != r.self.ID }
	return !slices.ContainsFunc(r.table.Active, isOther) && r.AwaitsAny()
}

// AwaitsAny reports whether any lost member is awaited.
func (r *Roster) AwaitsAny() bool {
	for id := range r.absent {
		if r.IsAwaited(id) {
			return true
		}
	}
	return false
}

// hasLatelyLostAny reports whether a member that may still run was lost within rememberedFor.
func (r *Roster) hasLatelyLostAny() bool {
	for id, loss := range r.absent {
		if g := r.gone[id]; r.beatAt < loss.At+rememberedFor && (g == nil || !g.hasEnded()) {
			return true
		}
	}
	return false
}

// spendPatience notes that this node has run on time for a while. The patience with a member that is back begins again.
func (r *Roster) spendPatience(now, ran time.Duration) {
	r.inquiry.patience = max(r.inquiry.patience-ran, 0)
	for id, loss := range r.absent {
		o := r.others[id]
		switch {
		case now >= loss.At+MissingFor:
			delete(r.absent, id)
		case o != nil && o.watched && loss.Patience > 0:
			loss.Patience = r.Patience() - o.waited
		default:
			loss.Patience = max(loss.Patience-ran, 0)
		}
	}
}

// Losses lists the members that this node knows to be lost. It also lists this node, if others may once have lost it.
func (r *Roster) Losses() []Loss {
	list := make([]Loss, 0, len(r.absent))
	for id, loss := range r.absent {
		if r.hasHandedOver(id) {
			continue
		}
		told := Loss{ID: id, At: loss.At}
		if r.IsAwaited(id) && !loss.closed {
			told.Patience = loss.Patience
		}
		list = append(list, told)
	}
	if r.absentAt > 0 {
		list = append(list, Loss{ID: r.self.ID, At: r.absentAt})
	}
	return list
}

// OthersLost takes in the losses of another member, except for members that this node knows more about.
func (r *Roster) OthersLost(list []Loss) {
	for _, loss := range list {
		if o := r.others[loss.ID]; o != nil {
			o.absentAt = max(o.absentAt, loss.At)
			continue
		}
		own := r.absent[loss.ID]
		if own != nil && own.unheard && !own.closed {
			own.Patience = min(own.Patience, loss.Patience)
		}
		g := r.gone[loss.ID]
		sawItLeave := g != nil && g.goodbye && g.InTable()
		if own != nil || loss.ID == r.self.ID || sawItLeave || r.hasHandedOver(loss.ID) {
			continue
		}
		if r.isPatient() && r.isResuming() && loss.At >= r.stop.since { // another member may have its goodbye
			r.inquire(loss.At, false)
		}
		loss.Patience = min(loss.Patience, r.Patience())
		r.noteLoss(loss)
	}
}

// Silent returns the members that this node waits for: those that seem to hang, and those that it has dropped and awaits.
func (r *Roster) Silent() (list []protocol.Member) {
	for id, o := range r.others {
		if o.InTable() && o.silent >= r.table.Times.Overdue {
			list = append(list, id)
		}
	}
	for id := range r.absent {
		if r.IsAwaited(id) && !slices.Contains(list, id) {
			list = append(list, id)
		}
	}
	return list
}

// Doubt says which copies may lack the entries of awaited members: those that have begun empty since a version. It outlasts
// the wait by RememberAfter, because a member that is back may fall silent again before its entries are merged.
type Doubt struct {
	since uint64
	until time.Duration
}

// Note extends the doubt to the copies since a version, unless that is 0.
func (d *Doubt) Note(now time.Duration, since uint64) {
	if since == 0 {
		return
	}
	if now >= d.until || since < d.since {
		d.since = since
	}
	d.until = now + RememberAfter
}

// Since returns that version, or 0.
func (d *Doubt) Since(now time.Duration) uint64 {
	if now >= d.until {
		return 0
	}
	return d.since
}

// SharesDoubt reports whether this node takes over the Doubt of other members.
func (r *Roster) SharesDoubt() bool { return r.AwaitsAny() || r.self.State == Joining }

// AppendLosses encodes losses.
func AppendLosses(b []byte, list []Loss, now time.Duration) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, loss := range list {
		b = codec.AppendMember(b, loss.ID)
		b = codec.AppendDuration(b, now-loss.At)
		b = codec.AppendDuration(b, loss.Patience)
	}
	return b
}

// DecodeLosses reads what AppendLosses has written.
func DecodeLosses(d *codec.Decoder, now time.Duration) (list []Loss) {
	for range d.UpTo(maxLosses) {
		id := d.Member()
		ago := d.Duration()
		patience := min(d.Duration(), timing.MaxPatience)
		list = append(list, Loss{ID: id, At: now - ago, Patience: patience})
	}
	return list
}
