// Package protocol keeps the copies of a slot coherent. It decides which node may answer
// for a slot, which nodes hold a copy of it, and when a write becomes visible.
//
// The package is a plain state machine. A call, a message, a table or the time goes in.
// Messages, answers and requests to the surrounding node come out. It starts no goroutines,
// reads no clock, opens no sockets and takes no locks. The node locks a group of slots
// while it calls in. The search in this package's tests runs the same code through every
// interleaving of small cases.
//
// # The life of a slot
//
// A Slot is one node's view of one slot. A Table is made from the member list alone, and
// names each slot's owner and its backups.
//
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
//   - combine.go, atonce.go: Plain writes that wait for one key become one. A plain Set that concerns no
//     other member takes a single step.
//   - reader.go, miss.go: The backups answer reads too, under a lease that writes wait out.
//   - pending.go: A backup holds a new value back until the owner says that all have it.
//   - offer.go: A backup that writes keeps its value, and is not sent it.
//   - condition.go: A write may depend on what its caller has read, or on how long ago the key was
//     deleted. The owner checks that just before the write takes its version.
//   - deleted.go: The owner tells a deletion that it knows from one that it cannot rule out.
//   - once.go: A Set with a stamp may be sent again, and takes effect once at most.
//   - add.go: The owner adds to a number. Adds that wait for each other become one write.
//   - load.go: One reader gets the turn to load a key that the owner does not have. Its result is
//     stored like a write.
//   - clear.go: A clear raises the generation of its cache on every member. Entries of an
//     older generation are dead. A tag is invalidated in the same way (tag.go).
//   - stage.go: The next owner of a slot copies it ahead of time. Then it fetches only the
//     latest changes.
//   - park.go: Calls that arrive before the owner serves the slot wait here.
//
// # Which copies count
//
// An owner confirms no write while another member of its table has an old copy. So only a split can
// leave a copy that misses a confirmed write. Crashes cannot.
//
// Every copy has a term, which rises with every sync. The owner that raised it is its raiser. A
// new owner ignores a copy that is superseded: the same raiser has made a later one, or an interrupted take has
// merged it. The remaining copies have the same term, or come from owners that did not know each
// other, such as the two sides of a split. Each such history is a lineage. merge.go drops every entry
// that another lineage may have deleted.
//
// # What it relies on
//
// Messages may be late, repeated or out of order. Tick asks again for an answer that was
// lost. All times are durations on the node's monotonic clock. A lease holder counts its
// lease from before it asked, and the owner counts it from its answer, so the lease ends at
// the holder first.
package protocol
