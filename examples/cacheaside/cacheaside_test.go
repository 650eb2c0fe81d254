//go:build long

package cacheaside

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

type database struct {
	rows       sync.Map
	replyTakes time.Duration
}

func (d *database) queryPrice(_ context.Context, id string) (int, error) {
	price, _ := d.rows.LoadOrStore(id, 12)
	time.Sleep(d.replyTakes)
	return price.(int), nil
}

func (d *database) commitPrice(_ context.Context, id string, price int) error {
	d.rows.Store(id, price)
	return nil
}

func asInProduction(c *cluster.Config) { c.RequestTimeout = 0 }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// forKeys calls f for so many keys at once that each of three nodes owns some.
func forKeys(f func(key string)) {
	var calls sync.WaitGroup
	for i := range 30 {
		calls.Go(func() { f(strconv.Itoa(i)) })
	}
	calls.Wait()
}

func openShops(t *testing.T, nodes []*cluster.Node, db *database) (shops []*shop) {
	for _, node := range nodes {
		s := &shop{db: db}
		must(t, s.openPrices(node))
		shops = append(shops, s)
	}
	return shops
}

func expectPrice(t *testing.T, shops []*shop, id string, want int) {
	t.Helper()
	for i, s := range shops {
		if got, err := s.price(t.Context(), id); got != want || err != nil {
			t.Errorf("replica %d, key %s: got %d, %v, want %d", i, id, got, err, want)
		}
	}
}

func TestCacheAsideOutlastsAHangAndItsVisitor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := clustertest.Start(t, 3, asInProduction)
		shops := openShops(t, nodes, new(database))
		forKeys(func(id string) { expectPrice(t, shops, id, 12) })

		clustertest.Pause(t, nodes[2])
		request, hangUp := context.WithCancel(t.Context())
		hangUp()
		forKeys(func(id string) {
			_ = shops[0].setPrice(request, id, 9) // as most applications do
			expectPrice(t, shops[:2], id, 9)
		})
		clustertest.Resume(t, nodes[2])
		forKeys(func(id string) { expectPrice(t, shops, id, 9) })
	})
}

// The manual names this race, and its cure.
func TestSlowReaderOfCacheAside(t *testing.T) {
	for keepDeleted, want := range map[time.Duration]int{0: 12, 10 * time.Second: 9} {
		synctest.Test(t, func(t *testing.T) {
			prices, err := cluster.NewCache(clustertest.Start(t, 1)[0], "prices", cluster.Options[int]{KeepDeleted: keepDeleted})
			must(t, err)
			db := &database{replyTakes: time.Second}
			s := &shop{db: db, prices: prices}
			var reader sync.WaitGroup
			reader.Go(func() { expectPrice(t, []*shop{s}, "7", 12) })
			time.Sleep(db.replyTakes / 2)
			must(t, s.setPrice(t.Context(), "7", 9))
			reader.Wait()
			expectPrice(t, []*shop{s}, "7", want)
		})
	}
}
