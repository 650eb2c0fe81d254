package protocol

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/cache"
)

// A backup that sends a plain write to the owner has the value already. So it keeps it as an offer, and
// holds the key back. The owner sends it no Replicate, and does not wait for it. When the write is visible,
// an Accept brings the version.
//
// Until then the backup does not know whether the write is visible, so the offer must count as its copy:
//
//   - An offer has a version from the backup's clock, which is above that of the key's entry.
//   - A Replicate of the key ends the offer. Either it has overwritten the write, or the write is still to
//     come. So the answer tells the owner not to accept the offer. The write then goes to this backup as to any other.
//   - If the owner is dropped from the table, the backup stores its offers with their own versions. No near copy
//     was revoked for these writes, so each member drops its near copies of a slot when it grants that.
//   - A Sync ends all offers, and the owner accepts none of an earlier term.

// Offer is the part of a write that says that its caller keeps the value. The zero Offer is none.
type Offer struct {
	From    Member
	Term    Term // of the caller's copy
	Version uint64
}

// offer is a write of this backup that the owner may have made visible.
type offer struct {
	ref        cache.Ref
	op         Op
	value      []byte
	tags       []uint64
	ttl        time.Duration
	version    uint64
	generation uint64
	since      time.Duration
}

// maxOffers bounds the offers of a slot, and maxOffered the value of each. Other writes are sent without one.
const (
	maxOffers  = 4
	maxOffered = 16 << 10
)

// Offer keeps a write that this node is about to send to the owner, if it is a backup that may do so. The
// result belongs into that write. Withdraw must follow if the write is certainly not executed.
func (s *backup) Offer(c *WriteCall, now time.Duration) Offer {
	if !c.plain() || len(c.Value) > maxOffered || !s.mayOffer(c.Ref, now) {
		return Offer{}
	}
	version, ok := s.shared.Clock.Next(0)
	if !ok {
		return Offer{}
	}
	version += 1 + uint64(slices.Index(s.backups, s.shared.Self)) // see VersionStep
	s.shared.Clock.Observe(version)
	o := offer{ref: c.Ref, op: c.Op, value: c.Value, tags: c.Tags, ttl: c.TTL, version: version, since: now}
	o.generation = s.shared.Generations.Of(c.Ref.Cache).Count
	o.ref.Key = strings.Clone(c.Ref.Key)
	if c.Borrowed {
		o.value = bytes.Clone(c.Value)
	}
	p := s.needPending()
	p.offers = append(p.offers, o)
	return Offer{From: s.shared.Self, Term: s.history.term, Version: version}
}

// mayOffer is false if the owner seems to hang, because the key would be held back until the failover.
func (s *backup) mayOffer(ref cache.Ref, now time.Duration) bool {
	if !s.backsUp() || !s.readable || len(s.table.Older) > 0 || s.shared.Readers.Silent(s.owner, now) {
		return false
	}
	return len(s.pending.allOffers()) < maxOffers && !s.Withholds(ref.Hash)
}

// Withdraw ends an offer that the owner has not accepted, and never will. It returns false if the write
// may have taken effect all the same, because this node has dropped that owner.
func (s *backup) Withdraw(x Offer, now time.Duration, out *Out) (undone bool) {
	if i := s.pending.findOffer(x.Version); i >= 0 {
		s.pending.removeOffer(i)
		s.resumeReads(now, out)
	}
	return x.Version > s.storedOffers
}

// Offered returns the hashes of the keys with an offer. This node's copy may lack a confirmed write of them.
func (s *backup) Offered() (hashes []uint64) {
	for i := range s.pending.allOffers() {
		hashes = append(hashes, s.pending.offers[i].ref.Hash)
	}
	return hashes
}

// findOffer returns the place of the offer with a version, or -1.
func (p *pending) findOffer(version uint64) int {
	return slices.IndexFunc(p.allOffers(), func(o offer) bool { return o.version == version })
}

func (p *pending) removeOffer(i int) { p.offers = shrunk(slices.Delete(p.offers, i, i+1)) }

// accepts reports whether the caller of a write needs no Replicate. old is the key's entry. The write's version
// is above the offer's, unless the caller's clock is too far ahead to follow.
func (s *writer) accepts(x Offer, old *cache.Entry, version uint64) bool {
	if x.Term != s.history.term || !s.history.validates || !slices.Contains(s.backups, x.From) {
		return false
	}
	return max(old.Version, s.history.endedOffers) < x.Version && x.Version < version
}

// endOffer is called when a Replicate of a key has arrived.
func (s *backup) endOffer(ref cache.Ref) {
	if i := slices.IndexFunc(s.pending.allOffers(), func(o offer) bool { return o.ref == ref }); i >= 0 {
		s.history.noteEndedOffers(s.pending.offers[i].version)
		s.pending.removeOffer(i)
	}
}

// acceptance returns the Accept for a write that is visible.
func (s *writer) acceptance(w *write, now time.Duration) Message {
	return Message{
		Kind: Accept, Slot: s.num, Nonce: w.call.Offer.Version, Term: s.history.term,
		Version: w.entry.Version, Generation: Generation{Count: w.entry.Generation}, Left: left(w.entry.Expires, now),
	}
}

// onAccept stores an offer. As with a Replicate, a copy that may have been granted does not change.
func (s *backup) onAccept(from Member, m *Message, now time.Duration, out *Out) {
	i := s.pending.findOffer(m.Nonce)
	if i < 0 || s.owner != from || s.history.term != m.Term {
		return
	}
	s.shared.Clock.Observe(m.Version)
	s.storeOffer(&s.pending.offers[i], m.Version, m.Generation.Count, m.Left, now)
	s.pending.removeOffer(i)
	s.resumeReads(now, out)
}

// storeOffers is called when no Accept will come. The keys stay held back, because other backups may lack the writes.
//
// An older member that has joined meanwhile keeps its near copies. Then neither value may stay.
func (s *backup) storeOffers(besideOlder bool) {
	if s.pending == nil {
		return
	}
	for i := range s.pending.offers {
		o := &s.pending.offers[i]
		s.withhold(mark{hash: o.ref.Hash, since: o.since})
		if besideOlder {
			s.history.leaveTombstone(o.ref, o.version, o.since)
		} else {
			s.storeOffer(o, o.version, o.generation, o.ttl, o.since)
		}
		s.storedOffers = o.version
	}
	s.pending.offers = nil
}

func (s *backup) storeOffer(o *offer, version, generation uint64, ttl, from time.Duration) {
	old, _ := s.shared.Memory.PeekWithoutValue(o.ref, cache.Owned)
	c := WriteCall{Op: o.op, Ref: o.ref, Value: o.value, Tags: o.tags, TTL: ttl}
	s.history.countWrite()
	s.history.put(o.ref, s.history.entryOf(&c, &old, version, generation, from))
}
