package protocol

import "time"

// repeat says when to send a message again that got no answer. The wait doubles each time,
// so that a slow member does not get slower.
type repeat struct {
	at   time.Duration
	wait time.Duration
}

// maxDoublings bounds the wait to 16 times the first one.
const maxDoublings = 4

// start starts the first wait.
func (r *repeat) start(now, first time.Duration) { r.at, r.wait = now+first, first }

// due reports whether to send the message again. If so, the next wait starts.
func (r *repeat) due(now, first time.Duration) bool {
	if now < r.at {
		return false
	}
	r.wait = min(2*r.wait, first<<maxDoublings)
	r.at = now + r.wait
	return true
}

// takeResend is the first wait of a take, and of the members that wait for its end. Thousands of takes may ask all members
// at once, so their answers need longer among many.
func (s *taker) takeResend() time.Duration {
	members := len(s.table.Members)
	return s.shared.Resend * time.Duration(min(max(members*members/64, 1), 1<<maxDoublings))
}

// A living connection loses nothing. A second copy of a value would wait behind the first, and lengthen the queue
// that has made it late. So the end of a wait is not enough to send a value again: the first copy must be gone too.
// The question names the end of the wait, because a message is queued some time after the event that has made it.

func (sh *Shared) onItsWay(to Member, sentBy time.Duration) bool {
	return sh.OnItsWay != nil && sh.OnItsWay(to, sentBy)
}

// replicaOnItsWay reports whether a write may still reach a backup that it waits for.
func (s *writer) replicaOnItsWay(w *write, sentBy time.Duration) (onItsWay bool) {
	for _, x := range w.wait { // all are asked, so that they find out at the same time
		if s.shared.onItsWay(x.member, sentBy) {
			onItsWay = true
		}
	}
	return onItsWay
}

// repeatReplicas sends a write to its backups again without the usual wait: now, or at the first tick that may.
func (s *writer) repeatReplicas(w *write, now time.Duration, out *Out) {
	if s.replicaOnItsWay(w, now) {
		w.resend.at = min(w.resend.at, now)
		s.replicasDue = 0
		return
	}
	s.sendReplicas(w, now, out)
}
