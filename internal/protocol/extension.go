package protocol

import (
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/timing"
)

// A reader may ask for an extended lease. Its copy then outlives Get.Near for as long as all members keep giving the
// reader an extension, which renews all such copies at once (Yin et al., Volume Leases, 1999). An extension is shorter than
// Get.Near, and an owner gives it only while it could lend each copy anew. So every copy still ends within Table.MaxNear after its
// owner has stopped serving, unless that owner takes the slot back sooner. It has forgotten its leases then, so a member drops its
// near copies at each take (onTake). The owner that has lent the copy needs these rules:
//
//   - It keeps its record for as long as the copy can live, so that a write revokes the copy.
//   - If a holder does not confirm a write's revoke, the owner cancels that holder's extension. So the write waits no longer than for a plain lease.
//   - It revokes old leases when its records fill up, and those of a value that it has reported as missing.

// Extensions knows the extensions that this node has given.
type Extensions interface {
	// Until returns when a member's extension ends. If that has passed, its present copies are never extended again.
	Until(m Member) time.Duration
	// Cancel sees to it that a member's present copies are not extended beyond the time that it returns.
	Cancel(m Member) time.Duration
}

const (
	// oldLease is how long a lease must have been extended before it makes room for another. Otherwise reads of more
	// keys than there are records would each cost a revoke.
	oldLease = time.Minute
	// leaseSample is among how many keys the oldest lease is chosen.
	leaseSample = 16
)

// nearLease is the owner's record of a near copy.
type nearLease struct {
	lease
	extendedUntil time.Duration // the latest end of an extended copy; 0: it is not extended
	revokeNonce   uint64        // of the last revoke of an extended copy, while that is not confirmed
	cancelAt      time.Duration // when the holder's extension is canceled for that; 0: never
}

func (l *nearLease) end() time.Duration { return max(l.until, l.extendedUntil) }

// lendFound lends the value of an answer, with an extended lease if possible.
func (s *lender) lendFound(g Get, a *Answer, now time.Duration, out *Out) {
	a.Lease = s.lend(g, now)
	if s.shared.Extensions == nil || s.takesNoLease(g) {
		return
	}
	if !a.Lease {
		if s.shared.Leases.full() || s.leases >= s.shared.MaxLeases {
			s.revokeOldest(now, now, out)
		}
		return
	}
	l := s.keys.get(g.Ref).leaseOf(g.From)
	l.revokeNonce, l.cancelAt = 0, 0 // the confirmation of an earlier revoke says nothing about this copy
	expiresSoon := a.Left != 0 && a.Left <= g.Near
	if !g.Extend || expiresSoon || s.shared.Extensions.Until(g.From) <= now {
		return
	}
	if l.extendedUntil == 0 && !s.makeRoomToExtend(now, out) {
		return
	}
	life := g.Near + cache.MaxExtension
	if a.Left != 0 {
		life = min(life, a.Left)
	}
	l.extendedUntil = max(l.extendedUntil, now+timing.Outwaited(life))
	a.Extended = true
}

// leaseOf returns a member's lease, or nil.
func (k *key) leaseOf(m Member) *nearLease {
	for i := range k.leases {
		if k.leases[i].holder == m {
			return &k.leases[i]
		}
	}
	return nil
}

// makeRoomToExtend reports whether one more lease may be extended. The last quarter of the records is left to plain
// leases, so that lending goes on while old leases come back.
func (s *lender) makeRoomToExtend(now time.Duration, out *Out) bool {
	all := s.shared.Leases
	nodeHasRoom := all == nil || all.load() <= all.most-all.most/4
	if nodeHasRoom && s.leases <= s.shared.MaxLeases-s.shared.MaxLeases/4 {
		return true
	}
	if !s.revokeOldest(now-oldLease, now, out) {
		return false
	}
	s.revokeOldest(now-oldLease, now, out) // makes room for slots that have no old lease
	return true
}

// revokeOldest revokes one of the oldest leases that have been extended since a time, and reports whether there was one.
func (s *lender) revokeOldest(since, now time.Duration, out *Out) bool {
	var oldest *nearLease
	var oldestKey *key
	left := leaseSample
	for k := range s.keys.all {
		for i := range k.leases {
			if l := &k.leases[i]; l.isRevocable(now) && l.until <= since {
				oldest, oldestKey, since = l, k, l.until
			}
		}
		left--
		if left == 0 {
			break
		}
	}
	if oldest != nil {
		s.revokeExtended(oldestKey, oldest, now, out)
	}
	return oldest != nil
}

// isRevocable reports whether a lease is extended, and no revoke is on its way.
func (l *nearLease) isRevocable(now time.Duration) bool {
	return l.extendedUntil > now && l.revokeNonce == 0
}

// revokeIfLost revokes a key's extended leases if its value is gone, as after an eviction. A caller that is told
// so may conclude that there is nothing to change or to delete.
func (s *lender) revokeIfLost(ref cache.Ref, now time.Duration, out *Out) {
	k := s.keys.get(ref)
	if k == nil || len(k.leases) == 0 {
		return
	}
	if e, ok := s.shared.Memory.Peek(ref, cache.Owned); ok && !e.Tombstone {
		return
	}
	for i := range k.leases {
		if l := &k.leases[i]; l.extendedUntil > now && l.cancelAt == 0 { // a revoke that only made room may be lost
			s.revokeExtended(k, l, now, out)
			s.demandConfirmation(l, now)
		}
	}
}

// revokeExtended revokes a lease without a write. The record stays until the holder confirms.
func (s *lender) revokeExtended(k *key, l *nearLease, now time.Duration, out *Out) {
	s.nonces++
	s.noteRevoke(l, s.nonces, now)
	out.send(l.holder, Message{Kind: Revoke, Slot: s.num, Ref: k.ref, Nonce: s.nonces})
}

// noteRevoke notes which confirmation ends an extended lease.
func (s *lender) noteRevoke(l *nearLease, nonce uint64, now time.Duration) {
	if l.extendedUntil <= now {
		return
	}
	l.revokeNonce = nonce
	if s.shared.Extensions.Until(l.holder) <= now {
		l.extendedUntil = 0
		s.server.lookAt(now)
	}
}

// demandConfirmation starts the time in which the holder of an extended lease must confirm. It runs on if the write gives up.
// A revoke that only makes room demands none, because the copy is still current.
func (s *lender) demandConfirmation(l *nearLease, now time.Duration) {
	if l.extendedUntil <= now {
		return
	}
	if l.cancelAt == 0 {
		l.cancelAt = now + timing.ConfirmWithin
		s.server.lookAt(l.cancelAt)
	}
}

// dropConfirmed drops the extended lease whose revoke a holder has confirmed, also if no write waits for that.
func (s *lender) dropConfirmed(from Member, m *Message) {
	k := s.keys.get(m.Ref)
	if k == nil || m.Nonce == 0 {
		return
	}
	s.dropLeases(k, func(l nearLease) bool { return l.holder == from && l.revokeNonce == m.Nonce })
	s.keys.tidy(k)
}

// cancelUnconfirmed turns the extended leases whose holders have not confirmed in time into plain ones.
func (s *lender) cancelUnconfirmed(k *key, now time.Duration) {
	for i := range k.leases {
		l := &k.leases[i]
		if l.cancelAt == 0 {
			continue
		}
		if now < l.cancelAt {
			s.server.lookAt(l.cancelAt)
			continue
		}
		l.until = max(l.until, s.shared.Extensions.Cancel(l.holder))
		l.extendedUntil, l.cancelAt = 0, 0
		if w := k.write; w != nil && !w.versioned() && w.confirm(l.holder) {
			w.waitUntil(l.holder, max(l.until, s.oldLeasesEnd))
		}
	}
}
