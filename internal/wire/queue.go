package wire

import "fmt"

// A connection that both sides use carries this side's own frames, and its replies to the other side. They share one FIFO
// queue, but each of the two sorts has its own byte limit, so that requests and replies cannot starve each other.
// Short frames may exceed the limit, so that long ones of the same sort do not crowd them out.

const (
	shortFrame = 32 << 10 // a frame up to this size may exceed the queue's limit by headroom
	headroom   = 2 << 20  // the bytes beyond maxQueue that short frames may use
)

// frameSort tells a side's own frames from its replies. Each of the two has its own limit in the write queue.
type frameSort int

const (
	ownFrames frameSort = iota
	replyFrames
	frameSorts
)

func sortOf(typ byte) frameSort {
	if typ == typeReply || typ == typeFailure || typ == typeAlive {
		return replyFrames
	}
	return ownFrames
}

// waiting returns how many bytes of own frames or of replies are queued or being written. It may overestimate while a
// batch with both sorts is being written. The caller holds mu.
func (c *Conn) waiting(sort frameSort) int {
	return c.inOut[sort] + min(c.inBatch[sort], c.restOfBatch())
}

// restOfBatch returns how many of the bytes in inBatch are not written yet.
func (c *Conn) restOfBatch() int {
	return max(c.queued-c.inOut[ownFrames]-c.inOut[replyFrames], 0)
}

// room returns an error if a frame cannot be queued. The queue's limit does not apply if no other frame of the same sort
// is queued or being written. The caller holds mu.
func (c *Conn) room(sort frameSort, size int) error {
	waiting, limit := c.waiting(sort), maxQueue
	if size <= shortFrame {
		limit += headroom
	}
	switch {
	case c.err != nil:
		return notSent(c.err)
	case c.closing:
		return notSent(ErrClosed)
	case size-lengthSize > int(c.peer.maxFrame):
		return tooLong(size-lengthSize, int(c.peer.maxFrame))
	case waiting > 0 && waiting+size > limit:
		return fmt.Errorf("%w: %d bytes wait to be written, and %d more are over the limit of %d", ErrOverloaded, waiting, size, limit)
	}
	return nil
}
