// Package rules is the state machine of the links between buses. It starts no goroutine, sends nothing and reads no
// clock: package pubsub passes in each event with the time, and sends the frames that [Peer.Next] returns.
//
// A link is an ordered stream of acknowledged frames in each direction, on one connection. It never repeats or skips
// a frame, but it may end at any moment. The next link to the same node then resumes:
//
//  1. A publishing node gives each message a position. It keeps a message in a peer's backlog until the peer confirms it.
//  2. It also has a short history of all its messages, for subscriptions that it does not know yet.
//  3. On a new link each end sends all its interest, and then a Resume with the last position that it has got.
//  4. The other end sends what follows that position, and names the channels of the messages that it no longer has.
//
// A subscriber may stop waiting before the peer has confirmed its subscription. Its interest says when it does, and
// the peer makes up for the time since then. No link ends because a confirmation is slow.
// Clocks need not agree for that, but their rates may differ by only 0.1%.
//
//   - frame.go has the frames, and node.go what the links of one node share.
//   - peer.go begins and ends links, and window.go sends their frames.
//   - backlog.go keeps messages, resume.go sends them again, and late.go reports those that nobody waited for.
//   - interest.go makes up for subscriptions that come late.
package rules
