// Package outbox invalidates caches when any program writes to PostgreSQL. Triggers record the changed keys and tags in
// the writer's transaction, and a [Follower] on each replica removes them from the caches. Run [Config.SQL] as a
// migration, and call [Follow] at the start. A follower may clear its caches, so their values must come from a loader.
// Start with [the manual].
//
// # Why no change is lost
//
// A record becomes visible with its commit. So a removal that begins after the record was read is enough: it ends
// the old value and the loads in flight, and later loads see the commit. A follower reads records, invalidates their keys
// and tags, and then deletes exactly those records. A crash in between only repeats a removal.
//
// But a removal reaches only one cluster, and a partition or a start without peers makes two. So followers register
// in the database, and keep this invariant: while a follower has a confirmed registration, each committed change
// either has a record, or has been removed in that follower's cluster.
//
//   - Deleting. Before and after its removals, a follower asks the others for their view of the cluster. The removals
//     have reached those that had the same members all the while. The deleting statement itself checks that nobody
//     else is registered for the cache. Otherwise the records stay, each cluster applies them, and they are applied
//     again when a view changes.
//   - Lapsing. An expired registration holds records back like any other, until a follower that cannot reach its owner
//     evicts it. The eviction commits before the deletion begins. So no clock decides whether a record was missed,
//     and an outage of the database alone clears nothing.
//   - Registering. A new registration, at the start or after an eviction, is unconfirmed. A deletion that has not seen
//     it took only records that were committed before it, so a Clear after it establishes the invariant. A witness
//     saves that Clear: a confirmed follower that has stayed in this node's cluster, or the process whose data directory
//     this node has restored. The witness is read after registering, so each deletion sees one of the two.
//   - Postponing. A lone node that has never used a cache has nothing to clear, and its Clear would hit the cluster that
//     it joins later. So it follows without a confirmed registration, and looks for an older witness when it
//     meets another node.
//   - Waiting. Wait needs a round that begins after the call. That round reads the records first, and its registration
//     second. If that is still confirmed, each earlier change is among those records or has been removed here.
//   - Compacting. One statement replaces a backlog with a new record for the whole cache. That loses nothing for
//     anybody, so it needs no check, and it bounds the table during a partition. If a read still has only a part of the
//     backlog, the follower clears the cache, which covers all that was committed before.
//   - Inspecting. A change has no record if a trigger was disabled, or ALTER TABLE has made it. But that leaves a trace in
//     the catalog. One statement notes the catalog's new version and adds a record for the whole cache, up to 10 s late.
//     A promoted standby or a crashed server may lack changes that the caches have seen. So each read of the registrations
//     checks the server's timeline (on Aurora its start), and a random ID in an unlogged table.
//     While a table may change without a record, the inspections add one for the whole cache every 10 s, and Wait fails or the status warns.
//   - Nesting. A cache may load from another. The records of a commit become visible together. So the follower removes from
//     the shared caches in the order of Follow's arguments, and then from all local ones at once. A record is applied
//     only if no earlier cache has failed, and a witness saves a Clear only if no earlier cache needs one.
//
// Which follower polls plays no part in this. The argument does rely on the cluster: when a member returns that has
// no registration, the merge must keep deleted entries deleted. [Guarantees] has the rare cases where it does not.
//
// [the manual]: https://github.com/peercache/peercache/blob/main/docs/outbox.md
// [Guarantees]: https://github.com/peercache/peercache/blob/main/docs/guarantees.md
package outbox
