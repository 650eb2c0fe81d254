package stamps

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

// database has one balance, which only rises.
type database struct {
	balance   atomic.Int64
	confirmed atomic.Int64 // the balance after the last write that has returned
	queries   atomic.Int64
}

// replica is an application whose cache is a map.
type replica struct {
	t      *testing.T
	db     *database
	stamps stamps
	cache  sync.Map
}

func newReplica(t *testing.T, node *cluster.Node, db *database) *replica {
	s, err := newStamps(node)
	if err != nil {
		t.Fatal(err)
	}
	return &replica{t: t, db: db, stamps: s}
}

func (r *replica) read() int64 {
	key, err := r.stamps.key(r.t.Context(), "ada", "balance/ada")
	if cached, ok := r.cache.Load(key); ok && err == nil {
		return cached.(int64)
	}
	r.db.queries.Add(1)
	balance := r.db.balance.Load()
	time.Sleep(7 * time.Millisecond) // a write may overtake the query's answer
	if err == nil {
		r.cache.Store(key, balance)
	}
	return balance
}

func (r *replica) write() {
	balance := r.db.balance.Add(1)
	r.cache.Delete("balance/ada") // as before the recipe
	if err := r.stamps.changed(r.t.Context(), "ada"); err != nil {
		r.t.Error(err)
	}
	r.db.confirmed.Store(balance)
}

func (r *replica) wantCurrent() {
	want := r.db.confirmed.Load()
	if got := r.read(); got < want {
		r.t.Errorf("a read returns %d after the write of %d", got, want)
	}
}

// work lets the replicas write in turn while all read, and returns the number of reads.
func work(replicas []*replica) int64 {
	var reads atomic.Int64
	var done atomic.Bool
	var readers sync.WaitGroup
	for _, r := range replicas {
		readers.Go(func() {
			for !done.Load() {
				r.wantCurrent()
				reads.Add(1)
				time.Sleep(time.Millisecond)
			}
		})
	}
	for i := range 30 {
		replicas[i%len(replicas)].write()
		time.Sleep(time.Duration(3+i%2*100) * time.Millisecond) // every other write comes during the queries
	}
	done.Store(true)
	readers.Wait()
	return reads.Load()
}

func TestSimThreeReplicasWithACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := new(database)
		nodes := clustertest.Start(t, 3)
		var replicas []*replica
		for _, node := range nodes {
			replicas = append(replicas, newReplica(t, node, db))
		}
		reads := work(replicas)
		for _, r := range replicas {
			r.wantCurrent()
		}
		balance := db.balance.Add(1) // the replica dies before it calls changed
		if err := nodes[0].Close(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(cluster.DefaultFailover) // until the crash is noticed
		db.confirmed.Store(balance)
		for _, r := range replicas[1:] {
			r.wantCurrent()
		}
		reads += work(replicas[1:])
		t.Logf("%d reads, %d queries", reads, db.queries.Load())
		if db.queries.Load() > reads/5 {
			t.Error("the maps answer too few reads")
		}
	})
}

func TestSingleReplicaNeedsNoNode(t *testing.T) {
	db := new(database)
	r := newReplica(t, nil, db)
	for range 2 {
		r.write()
		r.wantCurrent()
		r.wantCurrent()
	}
	if got := db.queries.Load(); got != 2 {
		t.Errorf("%d queries, want one for each write", got)
	}
}
