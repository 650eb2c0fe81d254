package protocol

import (
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/timing"
)

// A reader may ask for an extended lease. Its near copy then outlives Get.Near for as long as all members keep granting
// the reader an extension, which renews all such copies at once (Yin et al., Volume Leases, 1999). An extension is
// shorter than Get.Near, and an owner grants it only while it could grant each lease anew. So every copy still expires
// within Table.MaxNear after its owner has stopped serving, unless that owner gets the slot back sooner. The owner has
// forgotten its leases by then, so a member drops its near copies at each handoff (onTake). The owner that has granted
// the lease follows these rules:
//
//   - It keeps its record for as long as the copy can live, so that a write revokes the copy.
//   - If a holder does not confirm a write's revoke, the owner cancels that holder's extension. So the write waits no longer than for a plain lease.
//   - It revokes old leases when its records fill up, and those of a value that it has reported as missing.

// Extensions tracks the extensions that this node has granted. An extension is a short lease that renews all of a member's
// extended near copies at once.
type Extensions interface {
	// Until returns when a member's extension expires. Once it has expired, the member's present copies
	// are never extended again.
	Until(m Member) time.Duration
	// Cancel stops renewing a member's present near copies, and returns the time at which their extension expires.
	Cancel(m Member) time.Duration
}

const (
	// oldLease is how long a lease must have been extended before it is revoked to make room for another. Otherwise, if more
	// keys are read than the owner can track, each read would cost a revocation.
	oldLease = time.Minute
	// leaseSample is how many keys revokeOldest examines to find an old lease.
	leaseSample = 16
)

// nearLease is the owner's record of a near copy.
type nearLease struct {
	lease
	extendedUntil time.Duration // the latest time at which the extended copy can expire; 0: it is not extended
	revokeNonce   uint64        // the nonce of the extended copy's last Revoke, until the holder confirms it
	cancelAt      time.Duration // when the holder's extension is canceled unless it has confirmed the Revoke; 0: never
}

func (l *nearLease) end() time.Duration { return max(l.until, l.extendedUntil) }

// lendFound grants the reader a lease to keep the value in a as a near copy, and makes it an extended lease if possible.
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
	l.revokeNonce, l.cancelAt = 0, 0 // a late confirmation of an earlier Revoke must not end this new lease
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

// makeRoomToExtend reports whether one more lease may be extended, and revokes old leases if room is short. The
// last quarter of the lease records is reserved for ordinary leases, so that these can be granted while the
// revocations are under way.
func (s *lender) makeRoomToExtend(now time.Duration, out *Out) bool {
	all := s.shared.Leases
	nodeHasRoom := all == nil || all.load() <= all.most-all.most/4
	if nodeHasRoom && s.leases <= s.shared.MaxLeases-s.shared.MaxLeases/4 {
		return true
	}
	if !s.revokeOldest(now-oldLease, now, out) {
		return false
	}
	// Revoke a second lease, to make room for slots that have no old lease of their own.
	s.revokeOldest(now-oldLease, now, out)
	return true
}

// revokeOldest revokes the oldest extended lease in a sample of keys, provided that its ordinary term had run out by
// since. It reports whether it found one.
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

// isRevocable reports whether a lease is extended, and no Revoke for it awaits confirmation.
func (l *nearLease) isRevocable(now time.Duration) bool {
	return l.extendedUntil > now && l.revokeNonce == 0
}

// revokeIfLost revokes a key's extended leases if the owner no longer has its value, as after an eviction. A caller
// that sees the miss may conclude that there is nothing to update or delete, and the near copies would then stay stale.
func (s *lender) revokeIfLost(ref cache.Ref, now time.Duration, out *Out) {
	k := s.keys.get(ref)
	if k == nil || len(k.leases) == 0 {
		return
	}
	if e, ok := s.shared.Memory.Peek(ref, cache.Owned); ok && !e.Tombstone {
		return
	}
	for i := range k.leases {
		// Revoke again even if a Revoke was sent just to make room, because nothing notices if that one is lost.
		if l := &k.leases[i]; l.extendedUntil > now && l.cancelAt == 0 {
			s.revokeExtended(k, l, now, out)
			s.demandConfirmation(l, now)
		}
	}
}

// revokeExtended revokes an extended lease outside of any write. The record stays until the holder confirms.
func (s *lender) revokeExtended(k *key, l *nearLease, now time.Duration, out *Out) {
	s.nonces++
	s.noteRevoke(l, s.nonces, now)
	out.send(l.holder, Message{Kind: Revoke, Slot: s.num, Ref: k.ref, Nonce: s.nonces})
}

// noteRevoke records the nonce of the Revoke whose confirmation will end an extended lease. If the holder's extension has
// already expired, the lease becomes an ordinary one.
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

// demandConfirmation starts the deadline by which the holder of an extended lease must confirm a Revoke, or lose
// its extension. The deadline stays even if the write gives up. A Revoke that only makes room sets none, because
// the copy is still current.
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

// cancelUnconfirmed cancels the extensions of the holders that have not confirmed a Revoke of k in time. Their leases
// become ordinary ones, for whose expiry a write can wait.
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
