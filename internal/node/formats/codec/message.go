package codec

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

// AppendMessage appends an entry with a message. Generations are not part of it: see
// AppendClears.
func AppendMessage(b []byte, m *protocol.Message, caches Caches) []byte {
	b, start := OpenEntry(b, byte(m.Kind))
	c := writer(b, caches)
	c.message(m)
	return CloseEntry(c.b, start)
}

// DecodeMessage reads an entry with a message, without its length. The message shares bytes with b
// only if its kind is protocol.Kind.Fleeting. known is false for a kind that this version does not know, and for a message
// that means nothing here.
func DecodeMessage(b []byte, caches Caches) (m protocol.Message, known bool, err error) {
	c := reader(b, caches)
	m.Kind = protocol.Kind(c.Byte())
	c.borrows = m.Kind.Fleeting()
	known = c.message(&m)
	return m, known, c.Err()
}

func (c *coder) message(m *protocol.Message) (known bool) {
	switch m.Kind {
	case protocol.Clear, protocol.Cleared, protocol.Forget:
		return c.clear(m)
	}
	c.slot(&m.Slot)
	number(c, &m.Nonce)
	switch m.Kind {
	case protocol.Take:
		fixed(c, &m.Digest)
		fixed(c, &m.Clears)
	case protocol.Grant:
		number(c, &m.Writes)
		c.counter(&m.Known)
		c.copied(m)
		c.duration(&m.Wait)
		c.history(m)
		c.version(&m.Unseen)
		c.freed(m)
		c.floorsOfCaches(m)
	case protocol.Sync:
		c.copied(m)
		c.items(&m.Content)
		c.history(m)
		c.freed(m)
		c.flags(&m.Urgent)
		c.floorsOfCaches(m)
		c.coverSkipped(&m.Floor)
	case protocol.Synced:
		c.term(&m.Term)
		c.counter(&m.Known)
	case protocol.Done, protocol.Held:
		fixed(c, &m.Digest)
		c.term(&m.Term)
	case protocol.Revoke, protocol.Revoked, protocol.StillLoading, protocol.NotLoading, protocol.Unpatched:
		c.known(&m.Ref)
	case protocol.Stage:
		c.known(&m.Ref)
		c.items(&m.Content)
	case protocol.Replicate, protocol.Patch:
		c.term(&m.Term)
		c.known(&m.Ref)
		number(c, &m.Known) // a nonce
		c.version(&m.Version)
		c.items(&m.Content)
		if m.Kind == protocol.Patch {
			c.version(&m.Splice.Base)
			number(c, &m.Splice.Head)
			number(c, &m.Splice.Tail)
			number(c, &m.Splice.Sum)
		}
	case protocol.Replicated:
		c.term(&m.Term)
		c.known(&m.Ref)
		c.version(&m.Version)
	case protocol.Validate, protocol.Unsure:
		c.term(&m.Term)
	default:
		c.Decoder = Decoder{} // nothing is wrong with it
		return false
	}
	return true
}

// maxCopies is one for each member of the largest cluster. Slots keep such lists.
const maxCopies = 1025

// copied encodes what a Grant and a Sync say about the copy of a slot.
func (c *coder) copied(m *protocol.Message) {
	fixed(c, &m.Digest)
	c.term(&m.Term)
	merged := list(c, &m.Merged, 18, maxCopies)
	for i := range merged {
		fixed(c, &merged[i].Holder)
		c.term(&merged[i].Term)
		number(c, &merged[i].Writes)
	}
	c.digest(&m.Have)
	floor := m.HighestFloor()
	c.version(&floor)
	if !c.writes {
		m.Floor.Rest = floor
	}
	c.highest(m.Deletions, m.Origin.LostUntil(), false)
	c.version(&m.Version)
}

// freed encodes Freed and Ancestors. The copy's own floor then replaces the highest one, which copied has written.
func (c *coder) freed(m *protocol.Message) {
	ancestors := list(c, &m.Ancestors, 10, protocol.MaxAncestors)
	for i := range ancestors {
		c.ancestor(&ancestors[i])
	}
	floors := list(c, &m.Freed, 11, protocol.MaxFreed)
	for i := range floors {
		c.highestFloor(&floors[i].Floor)
		c.ancestor(&floors[i].Except)
	}
	if len(floors) > 0 {
		c.highestFloor(&m.Floor)
	}
}

// highestFloor encodes floors as one for all caches.
func (c *coder) highestFloor(f *cache.Floors) {
	floor := f.Highest()
	c.version(&floor)
	if !c.writes {
		f.Rest = floor
	}
}

// floorsOfCaches encodes all floors of a message again, with their caches.
func (c *coder) floorsOfCaches(m *protocol.Message) {
	c.floors(&m.Floor)
	for i := range m.Freed {
		c.floors(&m.Freed[i].Floor)
	}
}

func (c *coder) ancestor(a *protocol.Ancestor) {
	c.term(&a.Term)
	number(c, &a.Holder) // most are 0
}

// clear encodes a Clear, a Cleared or a Forget. A Forget for an unknown cache is ignored.
func (c *coder) clear(m *protocol.Message) (known bool) {
	known = c.scope(&m.Scope, m.Kind != protocol.Forget)
	c.check(known || m.Kind == protocol.Forget)
	number(c, &m.Nonce)
	c.generation(&m.Generation)
	fixed(c, &m.Digest)
	if m.Kind == protocol.Cleared {
		c.version(&m.Prior)
		c.members(&m.Members)
		c.duration(&m.Wait)
	}
	if m.Scope.Tag != 0 {
		c.cache(&m.Scope.Cache)
		c.version(&m.Limit)
	}
	return known
}
