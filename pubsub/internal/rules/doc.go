// Package rules is the state machine of the links between buses. It starts no goroutine, sends nothing and reads no
// clock: package pubsub passes in each event with the time, and sends the frames that [Peer.Next] returns.
//
// A link is an ordered stream of acknowledged frames in each direction, on one connection. It never repeats or skips
// a frame, but it may end at any moment. The next link to the same node then resumes:
//
//  1. A publishing node gives each message a position, its sequence number. It keeps a message in a peer's backlog until
//     the peer confirms it.
//  2. It also keeps a short history of all its messages, for subscriptions of which it has not heard yet.
//  3. On a new link each end sends all its interest (its subscriber counts by name), and then a Resume with the last
//     position that it has received.
//  4. The other end sends what follows that position, and lists the channels of the messages that it no longer has.
//
// A subscriber may stop waiting before the peer has confirmed its subscription. So the interest carries that deadline, and
// the peer resends what it has published since then. No link ends because a confirmation is slow.
// Clocks need not agree for that, but their rates may differ by only 0.1%.
//
//   - frame.go has the frames, and node.go what the links of one node share.
//   - peer.go begins and ends links, and window.go sends their frames.
//   - backlog.go keeps messages, resume.go sends them again, and late.go reports those that nobody waited for.
//   - interest.go resends what a subscription has missed because the peer heard of it late.
package rules
