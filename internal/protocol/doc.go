// Package protocol keeps the copies of a slot coherent. It decides which node may answer
// for a slot, which nodes hold a copy of it, and when a write becomes visible.
//
// # The simple design
//
// A Table is made from the member list alone, and names each slot's owner and its backups. The owner answers reads, and
// lends near copies under leases. It carries out one write of a key at a time: it revokes the leases, gives the write a
// version, sends it to every backup, and only then shows it. A new owner takes the slot. It asks all members for their
// copies, merges these, syncs its backups and frees all other copies. Each sync begins a new term.
//
// A version is a time of a hybrid logical clock. A sync replaces the backups' copies with the owner's. The fence is the
// quorum that a user may set with Config.Fence.
//
// A Slot is one node's view of one slot, and a plain state machine. A call, a message, a table or the time goes in.
// Messages, answers and requests to the surrounding node come out. It starts no goroutines, reads no clock, opens no
// sockets and takes no locks. Its roles are types that own their fields, and roles.go has their states and invariants.
// The search in this package's tests runs the same code through every interleaving of small cases.
//
// The further rules exist because nodes evict, because a member that was dropped may be alive, and because calls
// should not wait for a take. hidden.go explains the facts that travel inside other fields.
//
// # When is a write confirmed?
//
// When no near copy of the old value is left, and every backup has the write in the owner's term. No write gets a
// version during a sync, or while a former backup may still read.
//
// If a backup is dropped or the slot moves while a write waits, the write is confirmed at the end of the next take, which
// brings it to the new backups. An owner without any backup in its table confirms alone. After a pause, a node confirms
// none of the writes that were in flight.
//
// # When may a backup answer?
//
// While it has a backup lease from every member of its table, and the slot's holders have not changed since. It holds a
// key back from the arrival of a write until the owner says that the write is visible. It answers with a miss only if it
// has the key's tombstone, or has lost nothing since its last sync. Otherwise the owner has to answer.
//
// # Which copy wins a merge?
//
// An owner confirms no write until each other member of its table is its backup, or has dropped its copy. So only a
// partition or a pause can leave a copy that misses a confirmed write. Crashes cannot.
//
// Every copy has a term, and the owner that raised it is its raiser. A new owner ignores a copy that is superseded: the
// same raiser has made a later one, or an interrupted take has merged it. The remaining copies have the same term, or
// come from owners that did not know each other, such as the two sides of a partition. Each such history is a lineage.
//
// Among these, no copy wins as a whole. For each key the highest version wins, and a tombstone beats a value of the same
// version.
//
// A copy may have evicted a key or dropped its tombstone. So it keeps a watermark for each cache, called the floor: the
// highest version that it has forgotten. If another lineage lacks the winner and has a floor as high as the winner's
// version, it may have deleted the key, so the winner is dropped too.
//
// # The files
//
//   - slot.go, roles.go: The slot passes each event to its roles.
//   - server.go, history.go: A node starts and stops serving. Its copy gets a term, or is dropped.
//   - take.go, grant.go: A new owner takes the slot. It asks every member. A member (a giver)
//     grants the slot when it has the same table and has stopped serving the slot.
//   - count.go, collect.go, merge.go: The new owner finds out which of the granted copies
//     count, fetches them and merges them.
//   - sync.go: It brings its backups up to date, and makes all other members drop their copies.
//     Only then does it write.
//   - copying.go: It answers reads meanwhile if the surviving copies are equal. A slot for which a call
//     waits is copied first.
//   - frozen.go: In an orderly move, the last owner answers reads until its copy is freed.
//   - freed.go: A member that has dropped its copy keeps the floor apart, for later merges.
//   - resume.go: A member that was paused keeps its copy for the next take.
//   - returns.go: Its return spares the slots that it cannot hold.
//   - idle.go: Takes below the fence do not change what a dropped copy's floor counts against.
//   - ended.go, login.go: A take deletes the sessions that were ended while their holder was missing,
//     also if that holder has saved them since.
//   - doubt.go: A copy that has begun empty answers no misses while the last holders are awaited.
//   - keys.go: The owner keeps a record of each key with leases, writes or loads.
//   - get.go, lease.go, fill.go: A read may get a lease. Then the reader keeps a near copy,
//     unless the key was revoked before the answer arrived. A write stops waiting for a silent
//     holder when that member's lease for all its copies has lapsed (revoke.go).
//   - extension.go: An extended lease lasts until it is revoked, while the owner keeps serving.
//   - write.go, revoke.go, version.go, backup.go: A write revokes all leases, takes its version and
//     goes to every backup. Then it becomes visible. So all readers see the old value, or
//     all see the new one, and a confirmed write survives its owner.
//   - combine.go: Plain writes that wait for one key become one.
//   - reader.go, miss.go: The backups answer reads too, under a lease that writes wait out.
//   - pending.go: A backup holds a new value back until the owner says that all have it.
//   - condition.go: A write may depend on what its caller has read, or on how long ago the key was
//     deleted. The owner checks that just before the write takes its version.
//   - deleted.go: The owner tells a deletion that it knows from one that it cannot rule out.
//   - once.go: A Set with a stamp may be sent again, and takes effect once at most.
//   - add.go: The owner adds to a number. Adds that wait for each other become one write.
//   - edit.go, patch.go: The owner runs an editor on a value, and its backups get only the bytes that have changed.
//   - load.go: One reader gets the turn to load a key that the owner does not have. Its result is
//     stored like a write.
//   - clear.go: A clear raises the generation of its cache on every member. Entries of an
//     older generation are dead. A tag is invalidated in the same way (tag.go).
//   - stage.go: The next owner of a slot copies it ahead of time. Then it fetches only the
//     latest changes.
//   - park.go: Calls that arrive before the owner serves the slot wait here.
//
// # What it relies on
//
// Messages may be late, repeated or out of order. Tick asks again for an answer that was
// lost. All times are durations on the node's monotonic clock. A lease holder counts its
// lease from before it asked, and the owner counts it from its answer, so the lease ends at
// the holder first.
package protocol
