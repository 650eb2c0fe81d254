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
// A call that returns nil has done its work. Once a write has returned nil, no node serves an older
// value, but the cache may forget a value at any time: [ErrNotFound] is always possible. One node may
// crash without a loss, because each entry has a backup. docs/guarantees.md says what other failures
// do, above all a network partition.
//
// # Which call to use
//
// Most applications need only [Cache.Get], [Cache.Set] and [Cache.Delete]. These names are easy to
// confuse:
//
//   - [Cache.Get] returns a value. Use [Cache.Read] if you also need its version or its expiry.
//   - [Cache.Delete] deletes keys. Use [Cache.Remove] if you need to know whether the key had a value,
//     as for a code that works only once.
//   - [Cache.Update] changes a value that others change too, and gives it a new time to live. Use
//     [Cache.Edit] to keep the expiry and the tags, or to decide whether to write or delete at all.
//   - [Node.Leave] hands the node's entries to the others. [Node.Close] stops it as a crash does.
//   - [Config].Fence is a quorum: a node that cannot reach a majority stops serving. It has nothing to
//     do with the fencing token of a lock, which is Lock.Token in package lock.
//
// For other tasks:
//
//   - Load missing values from a database: [Options].Load, or [Cache.GetOrLoad] for one call.
//   - Store a value only if nobody has changed it: [Cache.Read], and then [Cache.SetIf].
//   - Count, or limit a rate: [Add].
//   - Remove many values at once: store them with [Tags], and call [Cache.InvalidateTags].
//   - Keep a slow request from bringing back what was deleted: [Options].KeepDeleted.
//   - List keys: [Cache.Keys], or [Cache.KeysWithTag].
//   - Learn that a key has changed: [Cache.Watch], or [Cache.Wait] for one change.
//   - Send messages to other replicas: package pubsub.
//   - Use the cluster from a worker or a tool that holds no entries: [Config].Client.
//   - Answer a readiness probe, and monitor the node: [Node.Ready], [Node.Stats] and package metrics.
//
// Sessions are in the packages scsstore and gorillastore, and locks in package lock. docs/guide.md has
// an example for each task, and docs/operations.md says what to know before you go live.
//
// # Names that an application does not need
//
// These exist for packages that build on this one, such as the session stores, the dashboard and the
// Redis listener: [Cache.CountRefused], [Cache.CountUndecodable], [Node.Ask], [Node.Handle],
// [Node.OnLeave], [Node.Delete], [Node.CacheNames], [Node.MaxValue], [Node.Where], [Node.Holders],
// [Node.Ring], [Node.HotKeys], [Version.Number], and [Observer] with its [Step].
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
//   - call.go brings the call to the owner: call_loop.go repeats the attempt of call_attempt.go until the deadline.
//   - call_here.go is for slots that this node owns itself.
//   - call_hedge.go also asks a key's backup when its owner is slow.
//   - call_stamp.go stamps a write with Options.WriteTimeout, so that package retry may send it again.
//   - call_miss.go removes a key at its backup, when a call acts on the owner's miss.
//   - call_older.go has what is done only for members of an older version.
//   - call_errors.go says what each outcome means to the application.
//   - call_batch.go begins many calls from one goroutine, for many.go and set_many.go. call_batch_reads.go
//     sends one request to each owner.
//   - keys.go lists the keys of a cache, and keys_round.go asks for one page. keys_copies.go shares
//     that out to all members.
//   - keys_tagged.go lists those with a tag, and keys_backfill.go tags the values that have none.
//   - key_counts.go counts the keys of caches, without listing them.
//   - wait.go waits for a change. wait_look.go has the reads that waiters share, and wait_sleep.go parks a
//     wait at the owner in between.
//
// A node that is not the owner by its own table answers "not mine". The two nodes then swap their
// lists of members, and the caller tries again. No node forwards a call, so calls cannot go in
// circles.
//
// stats.go, traffic.go, hotkeys.go, where.go and observe.go let the application watch all that.
// evictions.go logs evictions from protected caches. copies.go and copies_compare.go count the copies that a full node lacks.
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
//   - one for timers, one for the log, one for evictions, one that renews the backup lease, and one that notices when the
//     process was paused,
//   - one for each other member, which keeps the connection to it,
//   - a reader, a writer and one that notices silence for each connection,
//   - those of gossip.
//
// Loads, copies and exchanges have short ones. All end with Leave or Close, but for a function of
// the application that ignores its context.
