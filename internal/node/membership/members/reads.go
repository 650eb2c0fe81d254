package members

import (
	"sync/atomic"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/protocol"
)

// Each holder of a key evicts by itself, and sees only some of the key's reads. So the requests for a lease report reads
// to the owner. While any member's memory is filling up, they report them to the backups too.

const (
	// fillingFrom is the fraction of its memory above which a node asks that reads be reported to the backups too.
	fillingFrom = 0.5
	// reportsForBackups is how many reports of reads also go to the backups, after a member has said that its memory fills up.
	reportsForBackups = 8
)

// copyReads samples the hashes of the keys that were read since the last report to their holders. It has a fixed number of
// buckets, and the first key in each stays. So the more often a key is read, the more likely it is reported.
type copyReads struct {
	hashes     atomic.Pointer[[codec.MaxRead]atomic.Uint64] // nil before the first read
	any        atomic.Bool
	salt       atomic.Uint64 // changes with each report, so that no key always shares its bucket with the same hotter one
	forBackups atomic.Int32  // how many more reports go to the backups
}

// NoteCopyRead notes a hit in a backup copy or a near copy. It takes no lock.
func (bl *BackupLeases) NoteCopyRead(hash uint64) {
	r := &bl.read
	list := r.hashes.Load()
	if list == nil {
		r.hashes.CompareAndSwap(nil, new([codec.MaxRead]atomic.Uint64))
		list = r.hashes.Load()
	}
	if place := &list[ring.Mix(hash+r.salt.Load())%codec.MaxRead]; place.Load() == 0 { // write only into an empty bucket, because other CPUs read this cache line
		place.Store(hash)
		if !r.any.Load() {
			r.any.Store(true)
		}
	}
}

// NoteOwnRead notes a read of an entry that this node owns. It takes no lock.
func (bl *BackupLeases) NoteOwnRead(hash uint64) {
	if bl.read.forBackups.Load() > 0 {
		bl.NoteCopyRead(hash)
	}
}

// byHolder returns the sampled key hashes, grouped by the member to report them to, and clears the sample.
func (r *copyReads) byHolder(v *View) map[protocol.Member][]uint64 {
	forBackups := r.forBackups.Load() > 0
	if forBackups {
		r.forBackups.Add(-1)
	}
	if !r.any.Swap(false) || v.Owner(0) == nil {
		return nil
	}
	r.salt.Add(1)
	lists, hashes := make(map[protocol.Member][]uint64), r.hashes.Load()
	for i := range hashes {
		hash := hashes[i].Load()
		if hash == 0 {
			continue
		}
		hashes[i].Store(0)
		holders := v.Ring.Holders(ring.SlotOf(hash))
		if !forBackups {
			holders = holders[:1]
		}
		for _, at := range holders {
			id := v.Holders[at].ID
			lists[id] = append(lists[id], hash)
		}
	}
	return lists
}

// touch marks the keys that another member has read as used, so that this node evicts them later.
func (bl *BackupLeases) touch(read []uint64) {
	for _, hash := range read {
		bl.m.cfg.Store.Touch(hash)
	}
}
