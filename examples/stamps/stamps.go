// Package stamps has the manual's recipe for an application that keeps its own map.
//
// A stamp is a generation number, which changes on every invalidation of its key. If you copy this code:
//
//   - Read the stamp before your query, and serve the result only while the stamp stays the same.
//   - If you use singleflight, include the stamp in its key. Otherwise a read can join a query from before the commit,
//     and store the old row under the new stamp.
//   - Bound your map, because this example never removes an entry.
//   - Set Size above the number of active keys, because each evicted or expired stamp costs a query.
//   - Compare stamps only for equality, and within one process, because each replica has its own counter.
//   - Do not set Verify, because each load returns a new stamp.
//   - To catch a forgotten invalidation, test each write on two nodes, as TestWriteReachesTheOtherReplica does.
package stamps

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

type source interface {
	queryPrice(ctx context.Context, id int64) (int64, error)
	commitPrice(ctx context.Context, id, price int64) error
}

// shop is one replica of the application.
type shop struct {
	db     source
	stamps *local.Cache[int64, uint64]

	mu     sync.Mutex // guards prices
	prices map[int64]entry
}

func (s *shop) lookUp(id int64) (entry, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.prices[id]
	return e, ok
}

func (s *shop) store(id int64, e entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.prices[id] = e
}

type entry struct { // in your map
	price int64
	stamp uint64
}

func (s *shop) openStamps(node *cluster.Node) (err error) {
	var counter atomic.Uint64
	next := func(context.Context, int64) (uint64, error) { return counter.Add(1), nil }
	s.stamps, err = local.New(node, "stamps", local.Options[int64, uint64]{Load: next})
	return err
}

func (s *shop) price(ctx context.Context, id int64) (int64, error) {
	stamp, stampErr := s.stamps.Get(ctx, id) // before the query
	if e, ok := s.lookUp(id); ok && stampErr == nil && e.stamp == stamp {
		return e.price, nil
	}
	price, err := s.db.queryPrice(ctx, id)
	if err == nil && stampErr == nil {
		s.store(id, entry{price, stamp})
	}
	return price, err
}

func (s *shop) setPrice(ctx context.Context, id, price int64) error {
	err := s.db.commitPrice(ctx, id, price)
	// Never inside the transaction. A commit may take effect despite an error.
	return errors.Join(err, s.stamps.Delete(ctx, id))
}
