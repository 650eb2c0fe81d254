package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

// database has the price of one product. Any goroutine may use it.
type database struct {
	price, queries atomic.Int64
}

func (db *database) query(context.Context, string) (int64, error) {
	db.queries.Add(1)
	return db.price.Load(), nil
}

// replica is an application with a local cache. It runs in the demo's process, because a loader is a Go function.
type replica struct {
	node   *cluster.Node
	prices *local.Cache[string, int64]
}

const product = "tea"

// cachePrices starts three replicas, which form a cluster of their own.
func (st *story) cachePrices(ctx context.Context) {
	st.s.text("three replicas of a Go program, which run in the demo's own process:")
	var nodes []*cluster.Node
	var join []string
	for _, name := range []string{"r1", "r2", "r3"} {
		node, err := cluster.Start(ctx, cluster.Config{Name: name, Bind: "127.0.0.1:0", Join: join, RequestTimeout: nodeTimeout})
		st.must(err)
		defer node.Close()
		nodes = append(nodes, node)
		join = append(join, node.GossipAddr())
	}
	st.changePrices(ctx, nodes)
}

// changePrices changes a cached price twice. The second writer crashes just after its commit.
func (st *story) changePrices(ctx context.Context, nodes []*cluster.Node) {
	db := new(database)
	db.price.Store(4)
	var replicas []replica
	for _, node := range nodes {
		prices, err := local.New(node, "prices", local.Options[string, int64]{Load: db.query})
		st.must(err)
		replicas = append(replicas, replica{node, prices})
	}
	st.readUntilCached(ctx, db, replicas)

	st.when = "after a change of the price: "
	st.changePrice(ctx, replicas[0], "change the price to 5", func(context.Context) error {
		db.price.Store(5)
		return nil
	})
	st.readUntilCached(ctx, db, replicas)

	st.when = "after a commit and a crash: "
	st.changePrice(ctx, replicas[2], "change it to 6, and crash", func(context.Context) error {
		for _, r := range replicas { // none may keep what it reads just before the commit
			st.readPrice(ctx, db, r)
		}
		db.price.Store(6)
		return replicas[2].node.Close()
	})
	for _, r := range replicas[:2] {
		begin := time.Now()
		st.readPrice(ctx, db, r)
		st.s.line(r.node.Name(), "read the price", "6, although the writer is gone", time.Since(begin))
	}
}

func (st *story) changePrice(ctx context.Context, r replica, did string, commit func(context.Context) error) {
	begin := time.Now()
	change, err := r.node.BeginChange(ctx, r.prices.ForKeys(product))
	st.must(err)
	defer change.Rollback()
	st.must(change.Commit(ctx, commit))
	st.calls++
	st.s.line(r.node.Name(), did, "announced to all, then committed", time.Since(begin))
}

// readPrice reads a price that must be the database's.
func (st *story) readPrice(ctx context.Context, db *database, r replica) {
	got, err := r.prices.Get(ctx, product)
	st.must(err)
	if want := db.price.Load(); got != want {
		st.must(fmt.Errorf("%s has read the price %d, and the database has %d", r.node.Name(), got, want))
	}
	st.calls++
}

// readUntilCached reads on each replica until that needs no query. A replica queries until it has heard of a change's end.
func (st *story) readUntilCached(ctx context.Context, db *database, replicas []replica) {
	const hitsWanted = 1000
	for _, r := range replicas {
		begin, earlier := time.Now(), db.queries.Load()
		for hits := 0; hits < hitsWanted; {
			before := db.queries.Load()
			st.readPrice(ctx, db, r)
			switch {
			case db.queries.Load() == before:
				hits++
			case time.Since(begin) > nodeTimeout:
				st.must(fmt.Errorf("%s still queries the price after %v", r.node.Name(), nodeTimeout))
			default:
				time.Sleep(time.Millisecond)
			}
		}
		answer := fmt.Sprintf("always %d (queries: %d, hits: %s)", db.price.Load(), db.queries.Load()-earlier, number(hitsWanted))
		st.s.line(r.node.Name(), "read the price again and again", answer, time.Since(begin))
	}
}
