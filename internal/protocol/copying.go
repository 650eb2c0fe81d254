package protocol

import (
	"slices"
	"time"
)

// After a failover, thousands of slots need a new backup, and copying them takes as long as the links need.
// Two rules keep calls from waiting for all of that:
//
//   - If the surviving copies are equal, the new owner serves the slot during the sync of its take. As in any
//     sync, reads go on and writes wait. The take ends as usual, and a new table voids it as usual.
//   - A slot for which a call waits is copied before the others.

// servesDuringSync reports whether a take that has collected its copy starts to serve now. If the new owner
// crashes during the sync, no other copy may undo what a reader has seen.
func (s *Slot) servesDuringSync() bool {
	t := s.take
	if len(t.grants) != 1 || t.grants[0].Have.Count == 0 {
		return false
	}
	if s.Pending() {
		return false // the last owner may lack these writes, and may come back
	}
	differs := func(m Member) bool { return m != s.shared.Self && !slices.Contains(s.holders, m) }
	for _, c := range t.granted {
		if differs(c.Holder) {
			return false
		}
	}
	return slices.ContainsFunc(s.backups, differs) // otherwise the sync has nothing to copy
}

// hurry asks that the slot be copied first, if a call or an unfinished write waits for that.
func (s *Slot) hurry(now time.Duration, out *Out) {
	if len(s.parked) == 0 && s.writing == 0 && !s.Pending() {
		return
	}
	if s.take != nil {
		for _, from := range s.take.fetching {
			out.Urgent = append(out.Urgent, s.fetchOf(s.take.giver(from)))
		}
	}
	if y := s.sync; y != nil && y.nonce != 0 && !y.freeing && !y.urgent {
		y.urgent = true
		s.sendSync(now, out)
	}
}
