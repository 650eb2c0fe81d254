package memory

import (
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// lastStretch is how long before its end a backup stops answering with an entry. It ends later at the backup
// than at the owner, by as long as it was on its way. The stretch is 5.25 s, or the backup lease if that is longer.
func (r *Reader) lastStretch() time.Duration { return r.cfg.Leases.Lateness() }

// backupHas looks a key up in a backup copy. If the result is false, hit is zero.
//
// The key must not be held back after the look, because the entry may be that of a write that has just arrived.
func (r *Reader) backupHas(ns *registry.Namespace, hash uint64, key string, access slots.Access, hit *cache.Hit) bool {
	leaseEnd := r.cfg.Leases.Held() // first, because a later lease says nothing about what was here before it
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

// withholds reports whether this node holds a key back as a backup. It takes the lock only if the slot has such a key.
func (r *Reader) withholds(hash uint64, access slots.Access) (holds bool) {
	if access&slots.Writing != 0 {
		r.cfg.Slots.Look(ring.SlotOf(hash), func(slot *protocol.Slot) { holds = slot.Withholds(hash) })
	}
	return holds
}

// ReadCopy reads a key that Find has missed, as its backup and under the slot's lock. The result is Found, Missing, or
// NotMine if the owner must be asked. If the key is held back and await is not nil, that waits for the answer.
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

// nearAnEnd reports whether an answer depends on the end of an entry, which comes at another moment at the owner.
// The owner may also have renewed the entry just before.
func (r *Reader) nearAnEnd(a *protocol.Answer, slot int, now time.Duration) bool {
	if a.Status != protocol.Missing {
		return a.Left > 0 && a.Left <= r.lastStretch()
	}
	ended := r.cfg.Store.LastEnd(slot)
	return !a.DeletionKnown && ended > 0 && now < ended+r.lastStretch()
}
