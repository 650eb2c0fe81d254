package members

import (
	"slices"

	"github.com/peercache/peercache/internal/protocol"
)

// The answers to the requests for leases also carry the extension of near copies (authority.Extensions).
// Members.mu is held for all of this file.

// mayExtend reports whether this node could now lend a member each of its near copies anew.
func (bl *BackupLeases) mayExtend(v *View, to protocol.Member, digest uint64) bool {
	if !v.Compat.Extensions() {
		return false
	}
	sameTable := digest == v.Table.Digest && slices.Contains(v.Table.Members, to)
	return sameTable && bl.m.Slots.Served() == v.Owned && bl.m.Authority.MayAnswer()
}

// extendCopies tells the store how far this node's near copies are extended.
func (bl *BackupLeases) extendCopies() {
	since, until := bl.m.Leases.Extended()
	bl.m.Store.ExtendLeases(since+bl.m.NearTTL, until) // every copy is asked for with that lease
}
