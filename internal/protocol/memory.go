package protocol

import (
	"time"

	"github.com/peercache/peercache/cache"
)

// Memory is what a slot needs of the node's store. *cache.Store implements it.
type Memory interface {
	Peek(ref cache.Ref, kind cache.Kind) (cache.Entry, bool)
	PeekWithoutValue(ref cache.Ref, kind cache.Kind) (cache.Entry, bool)
	Put(ref cache.Ref, e cache.Entry) (cache.Result, error)
	Drop(ref cache.Ref, kinds cache.Kinds) bool
	AppendSlot(dst []cache.Item, slot int, kinds cache.Kinds) []cache.Item
	AppendWithoutValues(dst []cache.Item, slot int, kinds cache.Kinds) []cache.Item
	Digest(slot int, kinds cache.Kinds) cache.Digest
	Promote(slot int)
	DropSlot(slot int, kinds cache.Kinds)
	Floors(slot int) cache.Floors
	RaiseFloors(slot int, to cache.Floors)
	ResetFloor(slot int) uint64
	Forgotten(slot int) uint64
	Evictions(slot int) uint64
	Gaps(slot int) uint64
	CountMissing(ref cache.Ref, e cache.Entry)
	CountEviction(ref cache.Ref, e cache.Entry)
	NoteEvicted(ref cache.Ref, e cache.Entry)
	LostToEviction(ref cache.Ref) bool
	ResetMissing(slot int)
	Deletions(ref cache.Ref, tags []uint64, lost uint64) cache.Deletions
	InvalidatedIn(cacheNumber uint32, tags []uint64, version uint64) bool
	NewestTagVersion(cacheNumber uint32) uint64
	TagVersionIn(cacheNumber uint32, tag uint64) uint64
	ForgottenDeletions(slot int) []cache.Watermark
	RaiseWatermarks(slot int, list []cache.Watermark)
}

// Generations knows when caches were cleared and tags invalidated, as far as this node has
// heard.
type Generations interface {
	// Of returns the generation of a cache.
	Of(number uint32) Generation
	// Latest returns the generation of a scope, for the next clear, which is above it. For a cache
	// its Count is at least that of every entry here. For a tag it is at least the newest
	// version that this node knows, because entries with the tag compare their versions.
	Latest(scope Scope) Generation
	// Merge merges g into the scope's generation and returns the result. When the node
	// comes across an owned entry that this makes dead, it leaves a tombstone
	// (cache.Store.RaiseGeneration).
	Merge(scope Scope, g Generation) Generation
	// Forget says that all members have this generation or a higher one. So those
	// tombstones are no longer needed. For a tag, or if a missing member may not have the generation,
	// Forget does nothing and returns false.
	Forget(scope Scope, g Generation) bool
	// Raise makes a generation above the given one and the scope's own, and returns it.
	Raise(scope Scope, above Generation) Generation
	// Digest stands for the result of List. It is the same on every node with the same
	// list.
	Digest() uint64
	// List returns the generation of every cache that was ever cleared. Callers must not change
	// the list. Tags are too many for it: the node brings them to a member before each Grant and Sync.
	List() []ScopeGeneration
}

// ScopeGeneration is the generation of one scope.
type ScopeGeneration struct {
	Scope
	Generation Generation
}

// Clock is the node's hybrid logical clock. Versions never go back, and stay close to
// physical time.
type Clock interface {
	// Next returns a version above floor and above every version that it returned or
	// observed. It is a multiple of VersionStep.
	//
	// If Shared.Fenced is set, other members must first hear how high versions may get.
	// Until enough have, Next returns false and the write waits. A node that removes a
	// silent member observes what it has heard of that member's versions. So at least one
	// giver of each take knows of every version that was made without the givers.
	Next(floor uint64) (uint64, bool)
	// Now returns the newest version that was returned or observed.
	Now() uint64
	// Observe moves the clock past a version of another node.
	Observe(version uint64)
	// Present returns a version of this moment, or a higher one that Now would return.
	Present() uint64
	// Later returns the version that comes d after another one.
	Later(version uint64, d time.Duration) uint64
	// Age returns how long ago a version was made. It is 0 for one from the future, and very
	// long for one that is too far ahead to follow.
	Age(version uint64) time.Duration
}

// Shared is what all slots of a node have in common. Memory, Generations and Clock are safe
// for concurrent use. The rest does not change while slots use it.
type Shared struct {
	Self        Member
	Memory      Memory
	Generations Generations
	Clock       Clock
	// Readers is safe for concurrent use too. Without it no backup answers reads.
	Readers Readers
	// Ends is safe for concurrent use too. Optional.
	Ends Ends
	// Serving is called when this node starts or stops serving a slot, before anything else
	// happens.
	Serving func(slot int, active bool)
	// Withholding is called before a backup stores a write that it holds back.
	Withholding func(slot int)
	// Used is told when a Get has found a value, which Memory.Peek does not count as a use. Optional.
	Used func(ref cache.Ref)
	// Revoked is told how long a write has waited until no near copy was left. Optional.
	Revoked func(took time.Duration)
	// Emptied is told when this node takes over a slot of which no member has a copy any more. Optional.
	Emptied func()
	// Lacks is told how many entries of a slot that this node takes over have not fit, or have ended meanwhile. Optional.
	Lacks func(entries uint32)
	// Doubted is told how many values this node has dropped because they may be out of date.
	Doubted func(values int)
	// MayServe reports whether this node knows that nobody else serves its slots. Optional.
	MayServe func() bool
	// AwaitsSince returns the version since which this node awaits members that it has dropped, or 0. Optional.
	AwaitsSince func() uint64
	// Admits reports whether there is room for a pinned value. Only pinned writes need it.
	Admits func(ref cache.Ref, valueBytes int) bool
	// Edit returns what an edit with these arguments makes of a key, or else Declined or Panicked. It must not
	// wait. Only edits need it.
	Edit func(ref cache.Ref, args []byte, d Draft) (Draft, Status)
	// The limits of one slot:
	MaxParked int // calls that wait until the slot is active
	MaxQueued int // writes that wait for one key
	MaxLeases int // leases at a time
	// Extensions is safe for concurrent use. Without it no lease is extended.
	Extensions Extensions
	// Leases bounds the leases of all slots. Optional.
	Leases *Allowance
	// Writes bounds the bytes of all writes and loads in flight, also of those whose
	// callers no longer wait. Optional.
	Writes *Allowance
	// SyncBytes is the largest content that a Sync carries. Larger ones are fetched in pieces.
	SyncBytes int
	// PatchFrom is the shortest value that is worth a Patch.
	PatchFrom int
	// Tombstone is the shortest time to live of a deletion's tombstone.
	Tombstone time.Duration
	// Fenced says that a member serves only while enough others answer it (Config.Fence).
	// So a member that was removed from the table stops at some time, and the others wait
	// for that (Table.Barred).
	Fenced bool
	// MarksLoads makes ByLoader work. The Clock must leave a whole VersionStep between its versions.
	MarksLoads bool
	// Resend is the first wait before a message without an answer is sent again.
	Resend time.Duration
	// OnItsWay reports whether a value that was sent to a member by that time may still arrive. It must not
	// wait. Optional: without it, a value is sent again like any message.
	OnItsWay func(to Member, sentBy time.Duration) bool
}
