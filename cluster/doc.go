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
// Sessions are in the packages scsstore, gorillastore and fiberstore, and locks in package lock. docs/guide.md
// has an example for each task, and docs/operations.md says what to know before you go live.
//
// # Names that an application does not need
//
// These exist for packages that build on this one, such as the session stores, the dashboard and the
// Redis listener: [Cache.CountRefused], [Cache.CountUndecodable], [Node.Ask], [Node.Handle],
// [Node.OnLeave], [Node.Delete], [Node.CacheNames], [Node.MaxValue], [Node.Where], [Node.Holders],
// [Node.Ring], [Node.HotKeys], [Version.Number], and [Observer] with its [Step].
package cluster
