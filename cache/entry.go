package cache

import "time"

// Kind says why a node has an entry. A key may have one entry of each kind, independent
// of the others.
type Kind uint8

const (
	// Owned entries belong to this node, or did until another node has them.
	Owned Kind = iota
	// Near copies belong to another node. They are served until LeaseEnd.
	Near
	// Staged copies arrive before this node owns their slot. They are never served.
	Staged

	kindCount = 3
)

// Kinds is a set of kinds.
type Kinds uint8

// The sets that callers need.
const (
	OwnedOnly  Kinds = 1 << Owned
	NearOnly   Kinds = 1 << Near
	StagedOnly Kinds = 1 << Staged
	AllKinds         = OwnedOnly | NearOnly | StagedOnly
)

func (k Kinds) has(kind Kind) bool { return k&(1<<kind) != 0 }

// each calls f with every kind of the set, as a range loop does.
func (k Kinds) each(f func(Kind) bool) {
	for kind := range Kind(kindCount) {
		if k.has(kind) && !f(kind) {
			return
		}
	}
}

func (k Kind) String() string {
	switch k {
	case Owned:
		return "owned"
	case Near:
		return "near"
	case Staged:
		return "staged"
	}
	return "unknown"
}

// Ref names an entry: a key in a numbered cache. The caller computes Hash from both, always
// in the same way. Its lowest bits are the entry's slot. Two keys may share a hash.
type Ref struct {
	Hash  uint64
	Cache uint32
	Key   string
}

// Entry is what is stored under a Ref.
type Entry struct {
	Kind      Kind
	Tombstone bool // the key was deleted: there is no value, and no older one may return
	Negative  bool // with Tombstone: the key was not deleted, a loader found nothing
	// RaisesFloor marks an entry that replaced one with a later end, and every Delete. Another
	// member may still have the older entry when this one expires. So the slot's floor then rises
	// to this version, if the entry is owned. A tombstone without the mark is that of a cleared
	// entry, and Store.Deleted ignores it.
	RaisesFloor bool
	Version     uint64
	Generation  uint64 // of its cache when it was written
	Value       []byte // must not change once it is stored
	// Tags are hashes of the entry's tags. The entry ends when one of them is invalidated. They
	// must not change.
	Tags []uint64
	// Expires and LeaseEnd are times on the store's clock. An Expires of 0 means never.
	// Only near copies have a LeaseEnd.
	Expires  time.Duration
	LeaseEnd time.Duration
	// AfterDelete marks a value that was stored although its key may have been deleted a short time
	// before. If the store forgets that deletion, it still counts as possible (Store.Deletions). The
	// tombstone of such a value has the mark too, if the value was cleared.
	AfterDelete bool
	// Pinned marks a value that is never evicted. Put takes it even beyond the budget, so ask
	// [Store.Admits] first. Near copies and tombstones ignore it.
	Pinned bool
	// Extended marks a near copy that may outlive its LeaseEnd: see [Store.ExtendLeases].
	Extended bool
}

// deletion reports whether the entry is what a Delete leaves. Those are in tombstones.go.
func (e *Entry) deletion() bool { return e.Tombstone && !e.Negative }

// Item is an entry with its name. The Ref of a deletion has only the hash and the cache: the
// store does not keep the key.
type Item struct {
	Ref   Ref
	Entry Entry
}

// Hit is a live value that Get found.
type Hit struct {
	Value   []byte
	Decoded any // what KeepDecoded put beside the value, or nil
	Version uint64
	Kind    Kind
	Expires time.Duration
	// At is the time at which the entry was live, or 0 if Get did not read the clock.
	At time.Duration
	// LeaseEnd is that of a near copy.
	LeaseEnd time.Duration
}

// Digest summarizes the live entries of a slot: their keys and versions, and which are
// tombstones. Two slots with equal digests have the same entries.
type Digest struct {
	Count uint32
	Sum   uint64
}

// Result says what a Put did.
type Result uint8

const (
	// Stored means that the entry is in the store.
	Stored Result = iota + 1
	// Older means that the store has this version or a higher one, or that the entry had
	// already ended.
	Older
)
