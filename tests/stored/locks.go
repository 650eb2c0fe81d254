package main

import (
	"context"
	"log/slog"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/lock"
)

func init() { writers = append(writers, writeLocks) }

func openLocks(n *cluster.Node) (*lock.Locker, error) {
	return lock.New(n, lock.Options{Logger: slog.New(slog.DiscardHandler)}) // the held lock is lost at the stop
}

// writeLocks leaves a lock that was given back, and one that is held at the stop.
func writeLocks(ctx context.Context, n *cluster.Node, m *manifest) error {
	locks, err := openLocks(n)
	if err != nil {
		return err
	}
	unlocked, err := locks.Lock(ctx, "unlocked")
	if err != nil {
		return err
	}
	held, err := locks.Lock(ctx, "held")
	if err != nil {
		return err
	}
	m.LockToken = max(unlocked.Token(), held.Token())
	return unlocked.Unlock(ctx)
}
