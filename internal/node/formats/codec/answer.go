package codec

import (
	"fmt"

	"github.com/peercache/peercache/internal/protocol"
)

// AppendAnswer appends an answer to a call on a key. A NotMine needs digest, that of the
// answering node's table.
func AppendAnswer(b []byte, a *protocol.Answer, digest uint64) []byte {
	certain := a.DeletionKnown || a.Exists // they share a flag, and the status tells them apart
	b = append(b, byte(a.Status), Flags(a.Lease, a.Loaded, len(a.Tags) > 0, certain, a.HeldBack, a.AtBackup, a.DeletionPossible, a.Extended))
	c := writer(b, nil)
	c.answer(a, len(a.Tags) > 0, &digest)
	return c.b
}

// DecodeAnswer reads an answer into a zero one. The value shares the bytes of b.
func DecodeAnswer(b []byte, a *protocol.Answer) (digest uint64, err error) {
	c := reader(b, nil)
	a.Status = protocol.Status(c.Byte())
	flags := c.Byte()
	a.Lease, a.Loaded = flags&1 != 0, flags&2 != 0
	if a.Status == protocol.Changed {
		a.Exists = flags&8 != 0
	} else {
		a.DeletionKnown = flags&8 != 0
	}
	a.HeldBack, a.AtBackup = flags&16 != 0, flags&32 != 0
	a.DeletionPossible = flags&64 != 0
	a.Extended = flags&128 != 0
	c.answer(a, flags&4 != 0, &digest)
	if err := c.Err(); err != nil {
		err = fmt.Errorf("answer of status %d: %w", a.Status, err)
		*a = protocol.Answer{}
		return 0, err
	}
	return digest, nil
}

func (c *coder) answer(a *protocol.Answer, tagged bool, digest *uint64) {
	switch a.Status {
	case protocol.Found:
		c.version(&a.Version)
		c.version(&a.Count)
		c.duration(&a.Left)
		c.generation(&a.Generation)
		if tagged {
			c.tags(&a.Tags)
		}
		c.rest(&a.Value)
	case protocol.Missing, protocol.Unknown:
		c.version(&a.Newest)
		number(c, &a.Taken)
		c.generation(&a.Generation)
		if a.Version != 0 || !c.writes && c.More() { // protocol.LastRemoval
			c.version(&a.Version)
		}
	case protocol.YourTurn:
		number(c, &a.Turn)
	case protocol.Loading:
		number(c, &a.Turn)
	case protocol.Partial:
		c.members(&a.Unconfirmed)
	case protocol.NotMine:
		fixed(c, digest)
	case protocol.Failed:
		c.failure(&a.Err)
	case protocol.Written:
		c.version(&a.Version)
		c.rest(&a.Value)
	case protocol.NotExecuted, protocol.Unavailable, protocol.Overloaded, protocol.Fenced,
		protocol.Changed, protocol.Deleted, protocol.OutOfRange, protocol.Full, protocol.Declined, protocol.Panicked:
	default:
		c.check(false)
	}
}
