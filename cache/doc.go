// Package cache is the bounded store of one node. It holds entries with a time to live, within a budget of bytes, and
// knows nothing of the network.
//
// Package cluster joins the stores of all nodes into the caches that an application opens. This API may change in any
// release. Only [Stats], [KindStats] and [Usage] are stable, because cluster.Stats exposes them.
//
// # The way of an entry
//
// A caller names an entry with a [Ref]: the number of its cache, its key, and a 64-bit
// hash of both. The lowest bits of the hash are the entry's slot. The store is divided
// into shards. A shard has a mutex, and all entries of its slots. All shards use one budget.
//
// Put locks the shard, evicts entries until there is room, and adds a new record to the
// index. A record in the index does not change: an overwrite replaces it. So Get needs no
// lock. It finds the record, checks that it is live, and returns its value. If an owned record has
// ended, Get locks the shard to remove it.
//
// An entry ends when its time to live is over, when its cache is cleared, when one of its tags
// is invalidated, or, for a near copy, with its lease. The store never returns an entry that has
// ended, and frees its memory within 32 seconds.
//
// # Hot and cold records
//
// When the budget is about two fifths full, records that are seldom read become cold: they leave the index and Go's heap
// for segments that the collector does not look at. Get then locks the shard, and returns a copy. A record that is read
// often becomes hot again. The segments are mapped outside the heap, unless the process has a Go memory limit.
//
// # Old versions do not come back
//
// Of two entries of one kind and key, the store keeps the higher version. A Delete leaves a
// tombstone of 24 bytes. While it lasts, the store refuses everything up to its version.
//
// Each slot also has a floor for each cache ([Floors]): the highest version that the store may have had and
// forgotten. The floor rises when an owned entry is evicted before its end, when an owned
// entry with [Entry.RaisesFloor] expires, and when there are too many tombstones. Otherwise
// an entry goes without a trace (but see [Store.KeepDeletions]). The store does not use the
// floor itself. Its callers compare versions from other members with it, and reset it when
// they give the slot away ([Store.ResetFloor]).
//
// # Eviction
//
// The store evicts only when the whole budget has no room for an entry, and then in any shard.
//
// Expired entries make room first (expired.go). Decoded values give way before anything is evicted (full.go).
// Near copies are evicted first: one request brings them back. Staged copies are next. Owned
// entries are evicted last, because they cannot be fetched again. A near or staged copy never
// evicts an owned entry, except for a staged copy within its cache's reserve. A cache with a reserve
// loses no owned or staged entry while it takes less than that. A pinned entry is never evicted.
// Values that can be loaded again are the other exception. Their backups go before staged copies (backups.go),
// and near copies and written entries may displace them (displace.go).
//
// Entries that were not read again since they came are evicted before the others. So a scan
// over many keys evicts little else. A hit takes no lock and only marks its record; the
// next eviction looks at the marks.
//
// The store keeps this order itself and does not use golang-lru, to save memory. The list
// and the map of golang-lru's simplelru take about 92 bytes an entry. The queues here take
// 24 to 28, and up to 10 more to remember what was evicted. An overwrite also needs no
// look-up and leaves no garbage. TestHitRatio compares the hit ratio with simplelru's.
//
// # Files
//
//   - store.go has the Store and the calls for one entry. It tells of changes to callers that wait for one.
//   - entry.go has what these calls take and return.
//   - get.go is a hit without a lock, and marks one of another member.
//   - shard.go has the steps of a Put.
//   - slot.go has the calls for a whole slot: list, compare, promote and drop.
//   - floors.go has what a slot may have forgotten.
//   - keys.go lists the keys that a cache has in a slot, or those with a tag, with tag_index.go.
//   - tally.go counts these keys.
//   - record.go lays out an entry in memory.
//   - index.go finds records.
//   - cold.go keeps records off the heap, with package internal/segments, and heap.go says which.
//   - life.go decides whether an entry has ended, and lease.go renews a near copy's lease.
//   - caches.go clears a cache and has its figures.
//   - tombstones.go remembers deletions, and deletions.go what was forgotten of them.
//   - tags.go ends what has a tag. tag_table.go finds invalidated tags, and tag_changes.go lists them
//     for another store.
//   - budget.go shares the budget between the shards, and locks them.
//   - evict.go makes room, stride.go chooses the shard for that, and sweep.go frees ended entries.
//   - expired.go frees them sooner when room is scarce.
//   - displace.go takes room from loaded values.
//   - reserve.go keeps a part of the budget for a cache, and pinned.go limits its pinned entries to that.
//   - backups.go says which backups give way first.
//   - order.go decides which record is evicted next, with queues.go and ghosts.go. misses.go asks the ghosts about a miss.
//   - decoded.go keeps a decoded value beside its bytes. full.go says how much room these get, and hot.go
//     which values get it when it is scarce.
//   - stats.go has the store's figures.
package cache
