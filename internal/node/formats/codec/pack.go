package codec

import "github.com/peercache/peercache/internal/protocol"

// A new routing table causes thousands of handoff messages for each member, and calls wait behind them. These messages
// differ in little but their slot. So they are delta-encoded: a pack is one entry of a frame, and has only the bytes by
// which each message differs from the last one of its kind. A pack refers to nothing outside itself, so the loss of one
// frame cannot garble another.
//
// A message in a pack is its kind, any number of steps, and endOfMessage. A step begins with a byte that has two counts.
// Its upper five bits count the bytes that stay as in the last message. Its lower three count the new bytes that follow.
//
// compress/flate would take about a megabyte of the application's memory for each writer.

const (
	newBits      = 3
	maxNew       = 1<<newBits - 1
	maxSame      = 0xff >> newBits
	endOfMessage = 0

	// fullPack is the size at which a pack ends, so that it fits into the reader's buffer.
	fullPack = 16 << 10
)

// Packable reports whether a message may be delta-encoded in a pack. One with keys or values may not, because sizes
// show through TLS, and would tell an eavesdropper how alike two values are (as in CRIME).
func Packable(m *protocol.Message) bool { return movesSlot(m.Kind) && len(m.Content) == 0 }

// movesSlot reports whether a kind of message is part of a handoff. No such kind may be protocol.Kind.Fleeting, because
// decoded messages of those kinds share the bytes of the input, and Unpack reuses its buffer.
func movesSlot(k protocol.Kind) bool {
	switch k {
	case protocol.Take, protocol.Grant, protocol.Sync, protocol.Synced, protocol.Done, protocol.Held:
		return true
	}
	return false
}

// lastMessages has, for each kind, the encoding of the last such message in a pack. The next one is
// encoded as a delta from it.
type lastMessages [protocol.Kinds][]byte

func (l *lastMessages) forget() {
	for kind := range l {
		l[kind] = l[kind][:0]
	}
}

// Packer delta-encodes handoff messages into a pack, which is sent as one entry of a frame. The zero value is empty.
type Packer struct {
	packed []byte
	last   lastMessages
	fields []byte // a spare buffer for encoding the next message
}

// Len returns the size of the packed messages.
func (p *Packer) Len() int { return len(p.packed) }

// Full reports whether the pack should take no more messages.
func (p *Packer) Full() bool { return len(p.packed) >= fullPack }

// Add adds a message that is Packable.
func (p *Packer) Add(m *protocol.Message, caches Caches) {
	c := writer(p.fields[:0], caches)
	c.message(m)
	p.packed = append(p.packed, byte(m.Kind))
	p.packed = appendSteps(p.packed, p.last[m.Kind], c.b)
	p.fields, p.last[m.Kind] = p.last[m.Kind], c.b
}

// Finish appends the pack to the entries in b, unless it is empty, and begins a new one.
func (p *Packer) Finish(b []byte) []byte {
	if len(p.packed) == 0 {
		return b
	}
	b, start := OpenEntry(b, EntryPack)
	b = append(b, p.packed...)
	p.packed = nil // free the buffer, because the next handoff may be days away
	p.last.forget()
	return CloseEntry(b, start)
}

// appendSteps appends the delta that turns last into next, as steps that each keep some bytes and
// replace the following ones.
func appendSteps(b, last, next []byte) []byte {
	isSame := func(i int) bool { return i < len(last) && last[i] == next[i] }
	for i := 0; i < len(next); {
		sameFrom := i
		for i < min(len(next), sameFrom+maxSame) && isSame(i) {
			i++
		}
		newFrom := i
		for i < min(len(next), newFrom+maxNew) && !isSame(i) {
			i++
		}
		b = append(b, byte((newFrom-sameFrom)<<newBits|(i-newFrom)))
		b = append(b, next[newFrom:i]...)
	}
	return append(b, endOfMessage)
}

// Unpack reads what follows EntryPack, and passes each message to visit. It stops at the first error.
func Unpack(b []byte, caches Caches, visit func(protocol.Message)) error {
	var last lastMessages
	var entry []byte
	for d := NewDecoder(b); d.More(); {
		kind := d.Byte()
		if !movesSlot(protocol.Kind(kind)) {
			return ErrMalformed
		}
		entry = append(entry[:0], kind)
		entry = followSteps(&d, entry, last[kind])
		m, _, err := DecodeMessage(entry, caches)
		if err != nil || d.Failed() || !Packable(&m) {
			return ErrMalformed
		}
		last[kind] = append(last[kind][:0], entry[1:]...)
		visit(m)
	}
	return nil
}

// followSteps reads the delta of one message from d, applies it to last, and appends the result to b.
func followSteps(d *Decoder, b, last []byte) []byte {
	for step := d.Byte(); step != endOfMessage; step = d.Byte() {
		same, added := int(step>>newBits), int(step&maxNew)
		if same > len(last) {
			d.Fail()
			break
		}
		b = append(b, last[:same]...)
		b = append(b, d.Next(added)...)
		last = last[min(same+added, len(last)):]
	}
	return b
}
