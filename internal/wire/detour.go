package wire

import "fmt"

// A reply may take another connection than its request, so that other frames do not wait behind it.
// The layer above pairs the two connections. The replying side then calls Reply on the second one.

var errReplyLost = fmt.Errorf("%w: the reply had a connection of its own", ErrBroken)

// TakeRepliesFor makes all replies that arrive on c end the calls of requests. No call may be made on c itself.
func (c *Conn) TakeRepliesFor(requests *Conn) { c.repliesFor.Store(requests) }

// ReplyLost says that the reply to a request has taken another connection, which has ended.
// If the call still waits, it ends with ErrBroken.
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
