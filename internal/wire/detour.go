package wire

import "fmt"

// A large reply may be sent over another connection than its request, so that it does not block other frames. The user of
// this package pairs the two connections. The replying side then calls Reply on the second one.

var errReplyLost = fmt.Errorf("%w: the reply had a connection of its own", ErrBroken)

// TakeRepliesFor makes the replies that arrive on c complete the pending calls of the connection requests. No call may be
// made on c itself.
func (c *Conn) TakeRepliesFor(requests *Conn) { c.repliesFor.Store(requests) }

// ReplyLost tells the peer that the reply to its request was sent over another connection, which has closed. If the peer's
// call is still waiting, it fails with ErrBroken.
func (c *Conn) ReplyLost(id uint32) error { return c.Fail(id, codeReplyLost, "") }

// Position returns how many bytes were queued so far. Arrived reaches that number when the peer has confirmed them.
func (c *Conn) Position() uint64 {
	_, added := c.progress()
	return added
}

// failureOf returns the caller's error for a frame of typeFailure.
func failureOf(f *frame) error {
	if f.kind == codeReplyLost {
		return errReplyLost
	}
	return &RemoteError{Code: f.kind, Message: string(f.body)}
}
