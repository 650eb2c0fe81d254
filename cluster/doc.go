// Package cluster is a cache that lives in the memory of an application's own replicas. There
// is no server to run. Once Delete has returned nil on one replica, no replica serves the old
// value.
//
// Each replica starts a [Node]. The nodes find each other and share out the keys. A [Cache] is
// a named map on all of them:
//
//	node, err := cluster.Start(ctx, cluster.Config{
//		Bind:   ":7946",                       // port for finding each other
//		Peer:   ":7947",                       // port for the traffic between them
//		Join:   []string{"shop.default.svc"},  // a DNS name with the addresses of all
//		Secret: os.Getenv("PEERCACHE_SECRET"), // from: openssl rand -base64 32
//	})
//	if err != nil {
//		return err
//	}
//	defer func() { // hands its entries to the others, also after ctx has ended
//		if err := node.Leave(context.Background()); err != nil {
//			log.Print(err)
//		}
//	}()
//
//	users, err := cluster.NewCache(node, "users", cluster.Options[User]{TTL: time.Hour})
//	if err != nil {
//		return err
//	}
//	err = users.Set(ctx, "42", User{Name: "Ada"})
//	user, err := users.Get(ctx, "42") // on any replica
//	err = users.Delete(ctx, "42")     // nil: it is gone on all replicas
//
// # The promises
//
//   - Coherent: once a write has returned nil on any node, no node serves an older value. The
//     cache may forget a value at any time, so a miss is always possible.
//   - Survives: as many nodes may crash at once as there are backups (one by default), and no
//     entry is lost.
//   - Heals: after a network partition, both sides find each other and agree again. Of each key
//     the newest version wins. What was deleted does not come back.
//   - Bounded: every call ends with its context, or after Config.RequestTimeout. Update, Edit, Wait,
//     a call that loads a value, and a write with Options.WriteTimeout may take longer than that.
//     Entries stay within Config.Memory.
//   - Closed: a node on anything but loopback needs a secret, which encrypts everything
//     between the nodes.
//
// A call that returns nil was done. Otherwise its error names the cause.
//
// The promises have exceptions, above all in a partition without the quorum of Config.Fence.
// docs/promises.md lists them all.
//
// # The API
//
//   - [Config] says how a node runs. The zero value works on one machine.
//   - [Start] starts a node, and [Node.Leave] ends it without a loss.
//   - [Node.Ready] is for the readiness probe, and [Node.Stats] has counters. Package
//     metrics gives them to Prometheus, and package tracing makes traces.
//   - [NewCache] opens a cache. [Cache.Get], [Cache.Set] and [Cache.Delete] are all that many
//     applications need.
//   - [ErrUnavailable], [PartialError] and the other errors say whether a write may still land.
//
// And for more than that:
//
//   - Load what the cache does not have: [Options].Load, or [Cache.GetOrLoad] for one call.
//   - Change a value that others change too: [Cache.Update], or [Cache.Read] and [Cache.SetIf].
//   - Decide by the old value whether to write, delete, or change the expiry: [Cache.Edit].
//   - Delete a key, and learn whether it had a value: [Cache.Remove].
//   - Count something, for instance to limit a rate: [Add].
//   - Remove all values of one user: store them with [Tags], and call [Cache.InvalidateTags].
//   - List the keys of a cache: [Cache.Keys], or [Cache.KeysPage] with a cursor.
//   - List the keys that have a tag, such as the sessions of a user: [Cache.KeysWithTag].
//   - Learn that a key has changed: [Cache.Wait], or [Cache.Watch] in a loop.
//   - Use the cluster from a worker or a tool that holds no entries: [Config].Client.
//   - Let one replica at a time do something: package lock.
//   - Keep a slow request from bringing back what was deleted: [Options].KeepDeleted.
//
// docs/guide.md shows how to use them, and docs/operations.md what to know before you go live.
package cluster

// How this package works, for contributors. docs/internals/architecture.md shows the packages below it.
//
// This package has the API and the caller's side of a call. Package server has the owner's side,
// and package members the joins, leaves and crashes.
//
// # The life of a node
//
//   - config.go checks the Config, and node.go makes and connects the parts.
//   - start.go opens the ports and joins. leave.go hands over and closes. datadir.go opens the data
//     folder, and saves to it.
//   - client.go has what differs on a client.
//   - advertise.go finds the addresses that the node tells the others.
//   - units.go warns of durations without a unit, and of a Memory that does not fit.
//   - members.go, events.go and log.go tell the application about the members.
//   - secrets.go changes the secret, and ask.go carries requests between applications. cache_names.go lists the caches.
//
// # The way of a call
//
// A key's hash names one of 4,096 slots (package ring). The table (members.View) names the slot's
// owner.
//
//   - options.go opens a Cache. Its methods are in get.go, cache.go, item.go, update.go, edit.go,
//     remove.go and counter.go. never_evict.go has the conditions of Options.NeverEvict.
//   - check.go refuses keys and values that are over their limits. codec.go encodes values.
//   - value.go decodes them, and reloads those that a caller cannot use.
//   - read.go looks into this node's own memory first. write.go begins a write, and clears.go a clear.
//   - call.go brings the call to the owner, and tries again until its deadline.
//   - call_hedge.go also asks a key's backup when its owner is slow.
//   - call_repeat.go stamps a write with Options.WriteTimeout, so that package retry may send it again.
//   - call_here.go is for slots that this node owns itself.
//   - call_errors.go says what each outcome means to the application.
//   - many.go sends one request to each owner for a GetMany.
//   - keys.go lists the keys of a cache, and keys_round.go asks for one page. keys_copies.go shares
//     that out to all members.
//   - keys_tagged.go lists those with a tag, and keys_backfill.go tags the values that have none.
//   - wait.go waits for a change. wait_look.go has the reads that waiters share, and wait_sleep.go parks a
//     wait at the owner in between.
//
// A node that is not the owner by its own table answers "not mine". The two nodes then swap their
// lists of members, and the caller tries again. No node forwards a call, so calls cannot go in
// circles.
//
// stats.go, traffic.go, hotkeys.go, where.go and observe.go let the application watch all that.
// report.go lets code on top of a cache count what it drops. deprecated.go has the old names of calls.
//
// # The way of a read with a loader
//
// If there is no value, the owner gives one reader the turn to load it. The others wait.
//
//   - turn.go asks the owner for the value or the turn.
//   - turn_run.go keeps the turn, and hands the owner the result.
//   - loader.go calls the application's function, on the node that has the turn.
//   - spawn.go limits the functions that run, and abandons those that hang.
//   - refresh.go loads a new value while the old one is served.
//
// # The way of an Update
//
//   - update.go is one call.
//   - update_round.go shares a read and a write among the callers on a node.
//   - update_permit.go lets the nodes take turns.
//   - edit.go has the read and the write of an Edit, which runs in the same rounds.
//
// # Locks and goroutines
//
// The roster has one lock, and the slots have 512. The roster's is taken first. No lock is
// held while something is sent.
//
// These goroutines run as long as the node:
//
//   - one for timers, one for the log, one that renews the backup lease, and one that notices when the
//     process was paused,
//   - one for each other member, which keeps the connection to it,
//   - a reader, a writer and one that notices silence for each connection,
//   - those of gossip.
//
// Loads, copies and exchanges have short ones. All end with Leave or Close, but for a function of
// the application that ignores its context.
