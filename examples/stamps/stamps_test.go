//go:build long

package stamps

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

const tea = 7

var errDown = errors.New("the database is down")

// database has only the price of tea.
type database struct {
	price     atomic.Int64
	confirmed atomic.Int64 // the price after the last raise that has returned
	queries   atomic.Int64
	err       error // of each call; a commit takes effect all the same
}

func (db *database) queryPrice(context.Context, int64) (int64, error) {
	db.queries.Add(1)
	if db.err != nil {
		return 0, db.err
	}
	price := db.price.Load()
	time.Sleep(7 * time.Millisecond) // a write may overtake the query's answer
	return price, nil
}

func (db *database) commitPrice(_ context.Context, _, price int64) error {
	time.Sleep(2 * time.Millisecond) // a read may come before the commit
	db.price.Store(price)
	return db.err
}

func newShop(t *testing.T, node *cluster.Node, db *database) *shop {
	s := &shop{db: db, prices: make(map[int64]entry)}
	if err := s.openStamps(node); err != nil {
		t.Fatal(err)
	}
	return s
}

func (db *database) raise(t *testing.T, s *shop) {
	price := db.price.Load() + 1
	if err := s.setPrice(t.Context(), tea, price); err != nil {
		t.Error(err)
	}
	db.confirmed.Store(price)
}

func (db *database) wantCurrent(t *testing.T, s *shop) {
	t.Helper()
	want := db.confirmed.Load()
	if got, err := s.price(t.Context(), tea); err != nil || got < want {
		t.Errorf("a read returns %d, %v after the write of %d", got, err, want)
	}
}

// work lets the replicas write in turn while all read, and returns the number of reads.
func work(t *testing.T, db *database, replicas []*shop) int64 {
	var reads atomic.Int64
	var done atomic.Bool
	var readers sync.WaitGroup
	for _, r := range replicas {
		readers.Go(func() {
			for !done.Load() {
				db.wantCurrent(t, r)
				reads.Add(1)
				time.Sleep(time.Millisecond)
			}
		})
	}
	for i := range 30 {
		db.raise(t, replicas[i%len(replicas)])
		time.Sleep(time.Duration(3+i%3*50) * time.Millisecond) // every third write comes during the queries
	}
	done.Store(true)
	readers.Wait()
	return reads.Load()
}

func TestSimThreeReplicasWithACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := new(database)
		nodes := clustertest.Start(t, 3)
		var replicas []*shop
		for _, node := range nodes {
			replicas = append(replicas, newShop(t, node, db))
		}
		reads := work(t, db, replicas)
		for _, r := range replicas {
			db.wantCurrent(t, r)
		}
		price := db.price.Add(1) // the replica dies before its Delete
		if err := nodes[0].Close(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(cluster.DefaultFailover) // until the crash is noticed
		db.confirmed.Store(price)
		for _, r := range replicas[1:] {
			db.wantCurrent(t, r)
		}
		reads += work(t, db, replicas[1:])
		t.Logf("%d reads, %d queries", reads, db.queries.Load())
		if db.queries.Load() > reads/5 {
			t.Error("the maps answer too few reads")
		}
	})
}

// After a failed commit, each read gets a new stamp for as long as the mark stays.
func TestSimOneEntryForEachKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := new(database)
		node := clustertest.Start(t, 1)[0]
		s := newShop(t, node, db)
		for range 20 {
			db.raise(t, s)
			db.wantCurrent(t, s)
		}
		fail := func(context.Context) error { return errDown }
		if err := node.Change(t.Context(), fail, s.stamps.ForKeys(tea)); !errors.Is(err, errDown) {
			t.Fatalf("Change returns %v", err)
		}
		for range 100 {
			db.confirmed.Store(db.price.Add(1)) // the commit may take effect at any moment
			db.wantCurrent(t, s)
		}
		if len(s.prices) != 1 {
			t.Errorf("the map has %d entries for one key", len(s.prices))
		}
	})
}

func TestSimErrorsLeaveNothingStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := new(database)
		node := clustertest.Start(t, 1)[0]
		s := newShop(t, node, db)
		db.wantCurrent(t, s)

		db.err = errDown
		if err := s.setPrice(t.Context(), tea, 1); !errors.Is(err, errDown) {
			t.Errorf("the write returns %v", err)
		}
		if _, err := s.price(t.Context(), tea); !errors.Is(err, errDown) {
			t.Errorf("the read returns %v", err)
		}
		db.err = nil
		db.confirmed.Store(1)
		db.wantCurrent(t, s)

		if err := node.Close(); err != nil { // so there are no stamps
			t.Fatal(err)
		}
		for range 2 {
			db.confirmed.Store(db.price.Add(1))
			db.wantCurrent(t, s)
		}
	})
}

func TestWriteReachesTheOtherReplica(t *testing.T) {
	db := new(database)
	nodes := clustertest.Start(t, 2)
	writer, reader := newShop(t, nodes[0], db), newShop(t, nodes[1], db)
	for _, want := range []int64{12, 9} { // the first read fills the map
		if err := writer.setPrice(t.Context(), 7, want); err != nil {
			t.Fatal(err)
		}
		if got, err := reader.price(t.Context(), 7); err != nil || got != want {
			t.Fatalf("got %d, %v, want %d", got, err, want)
		}
	}
}
