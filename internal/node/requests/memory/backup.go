package memory

import (
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// lastStretch returns how long before an entry's expiry a backup stops answering with it. The entry expires later at
// the backup than at the owner, by its time in transit. The margin is 5.25 s, or the backup lease if that is longer.
func (r *Reader) lastStretch() time.Duration { return r.cfg.Leases.Lateness() }

// backupHas looks a key up in a backup copy. If the result is false, hit is zero.
//
// It checks for a write in progress after the lookup, because the entry may come from a write that has only just arrived.
func (r *Reader) backupHas(ns *registry.Namespace, hash uint64, key string, access slots.Access, hit *cache.Hit) bool {
	leaseEnd := r.cfg.Leases.Held() // before the lookup, because a newer lease does not cover an entry that was read earlier
	if !r.cfg.Store.Get(cache.Owned, hash, ns.Number, key, hit) {
		return false
	}
	if hit.At == 0 {
		hit.At = r.cfg.Clock.Glance()
	}
	slot := ring.SlotOf(hash)
	lasts := hit.Expires == 0 || hit.At+r.lastStretch() < hit.Expires
	if lasts && hit.At < leaseEnd && !r.withholds(hash, r.cfg.Slots.Access(slot)) && r.cfg.Slots.Unchanged(slot, access) {
		r.cfg.BackupLeases.NoteCopyRead(hash)
		return true
	}
	*hit = cache.Hit{}
	return false
}

// withholds reports whether this backup must not answer for a key, because a write of the key is in progress. It takes the
// slot's lock only if the slot has such a key.
func (r *Reader) withholds(hash uint64, access slots.Access) (holds bool) {
	if access&slots.Writing != 0 {
		r.cfg.Slots.Look(ring.SlotOf(hash), func(slot *protocol.Slot) { holds = slot.Withholds(hash) })
	}
	return holds
}

// ReadCopy reads a key that Find has missed, as its backup and under the slot's lock. The result is Found,
// Missing, or NotMine if the owner must be asked. If the key is being written, ReadCopy calls await, unless it is
// nil, to wait for the answer.
func (r *Reader) ReadCopy(ref cache.Ref, await func(now time.Duration) protocol.Answer) protocol.Answer {
	a, held := protocol.Answer{Status: protocol.NotMine}, false
	num := ring.SlotOf(ref.Hash)
	if r.cfg.Slots.Access(num)&slots.Backing == 0 || ref.Cache == registry.Unlisted {
		return a
	}
	leaseEnd, now := r.cfg.Leases.Held(), r.cfg.Clock.Uptime()
	r.cfg.Slots.Look(num, func(slot *protocol.Slot) { a, held = slot.ReadCopy(ref, now) })
	if held && await != nil && r.cfg.Authority.MayAnswerAt(now) {
		a = await(now)
	}
	now = r.cfg.Clock.Uptime()
	if r.nearAnEnd(&a, num, now) || now >= leaseEnd || !r.cfg.Authority.MayAnswerAt(now) {
		return protocol.Answer{Status: protocol.NotMine}
	}
	if a.Status == protocol.Found {
		r.cfg.Store.Touch(ref.Hash)
		r.cfg.BackupLeases.NoteCopyRead(ref.Hash)
	}
	return a
}

// nearAnEnd reports whether an entry is about to expire or has only just expired, so that a backup must not answer. The
// entry expires at a slightly different time at the owner, which may also have renewed it just before.
func (r *Reader) nearAnEnd(a *protocol.Answer, slot int, now time.Duration) bool {
	if a.Status != protocol.Missing {
		return a.Left > 0 && a.Left <= r.lastStretch()
	}
	ended := r.cfg.Store.LastEnd(slot)
	return !a.DeletionKnown && ended > 0 && now < ended+r.lastStretch()
}
