// Package lock has locks that all replicas of an application share.
//
//	locks, err := lock.New(node, lock.Options{})
//	if err != nil {
//		return err
//	}
//	held, err := locks.Lock(ctx, "invoices")
//	if err != nil {
//		return err
//	}
//	defer held.Unlock(ctx)
//	return writeInvoices(held.Context(), held.Token())
//
// A lock is renewed in the background, and only its holder can release it. If the holder crashes, the lock is
// free after Options.TTL. Locks are never evicted: if there is no room, a new one is refused.
//
// # When two can hold one lock
//
// The holder's context ends before anybody else can get the lock. That does not hold in these cases:
//
//   - The holder's process is paused, or does not heed the context. What it has sent may also arrive late.
//   - The network is partitioned, and there is no cluster.Config.Fence. Each side gives out the lock.
//   - More nodes fail at once than there are backups, so the lock is lost with them.
//   - A partition heals, and the merge drops the lock.
//   - Somebody clears the cache of the locks, or deletes its keys.
//
// So if two holders would do harm, let your database check [Lock.Token]. docs/guide.md says when
// tokens rise.
//
// # Upgrades
//
// While a member is older than protocol 5.2, taking a lock returns errors.ErrUnsupported.
package lock

// A lock is an entry of a cache with NeverEvict. Each write depends on the version that was read before.
//
//   - locker.go opens the cache, and has the calls that take a lock.
//   - claim.go is one such call. It tells its own entry from those of others.
//   - turns.go lets one caller of a node contend at a time, and gives other nodes a chance.
//   - lock.go renews a lock, and ends its context in time.
