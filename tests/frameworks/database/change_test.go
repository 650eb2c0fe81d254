//go:build unix

package database

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/postgres"
)

// site is a database and the replicas in front of it.
type site struct {
	t    *testing.T
	db   *sql.DB
	live atomic.Pointer[[]*replica]

	reads, changes atomic.Int64 // that have succeeded
}

// Three processes read and change prices, their lists and their sum, in shared and local caches. Twice, one is killed just after its commit.
// The second has called BeginChange, and has then waited for a lock until its marks had expired.
// Each read is compared with what the database had when it began.
func TestNoReadIsBehindTheDatabase(t *testing.T) {
	const kills, products = 2, 6 // the first products change only with a kill, so that nothing else mends them
	address := postgres.Start(t)
	s := &site{t: t, db: createProducts(t, address, products)}
	var replicas []*replica
	grow := func() {
		replicas = append(slices.Clone(replicas), startReplica(t, address, replicas))
		s.live.Store(new(replicas))
	}
	for range 3 {
		grow()
	}

	ctx, stop := context.WithCancel(t.Context())
	var users sync.WaitGroup
	defer users.Wait()
	defer stop()
	repeat := func(pause time.Duration, call func(*replica)) {
		users.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(pause) {
				live := *s.live.Load()
				call(live[rand.N(len(live))])
			}
		})
	}
	for range 3 {
		repeat(40*time.Millisecond, func(p *replica) { _ = s.read(p, rand.N(products)) }) // a killed replica does not answer
	}
	repeat(50*time.Millisecond, func(p *replica) {
		if p.call("POST", fmt.Sprint("/raise/", kills+rand.N(products-kills)), new(any)) == nil {
			s.changes.Add(1)
		}
	})

	for id := range kills {
		s.await("every entry has a backup", s.isBackedUp)
		s.await("the price is cached", func() bool { return s.isCached(id) })
		victim := replicas[0]
		s.await("a replica has committed", func() bool { // on a busy machine, Change may refuse
			if id == 0 {
				t.Log("the request of the kill:", victim.call("POST", "/raise/0?die", new(any)))
			} else {
				t.Log("the request of the kill:", s.raiseBehindALock(victim, id))
			}
			price, err := queryPrice(t.Context(), s.db, fmt.Sprint(id))
			return err == nil && price == 2
		})
		if err := victim.Wait(); fmt.Sprint(err) != "signal: killed" {
			t.Fatalf("the replica has ended with %v", err)
		}
		replicas = replicas[1:]
		s.live.Store(new(replicas))
		s.await("the mark has ended", func() bool { return s.isCached(id) })
		if id < kills-1 {
			grow()
		}
	}
	s.await("there were enough calls", func() bool { return s.reads.Load() >= 800 && s.changes.Load() >= 5 })
	s.await("the local caches have had hits", func() bool {
		var stats cluster.Stats
		return replicas[0].call("GET", "/stats", &stats) == nil && stats.Unwritten["local prices"].HitsOwned > 0
	})
	t.Logf("%d reads, %d changes, %d kills", s.reads.Load(), s.changes.Load(), kills)
}

// raiseBehindALock lets a replica begin a change, and keeps its statement waiting until the old price is cached again.
func (s *site) raiseBehindALock(p *replica, id int) error {
	lock, err := s.db.Begin()
	if err != nil {
		s.t.Fatal(err)
	}
	defer lock.Rollback()
	var holder int
	if err := lock.QueryRow("SELECT pg_backend_pid() FROM products WHERE id = $1 FOR UPDATE", fmt.Sprint(id)).Scan(&holder); err != nil {
		s.t.Fatal(err)
	}
	answer := make(chan error, 1)
	go func() { answer <- p.call("POST", fmt.Sprint("/begin-and-die/", id), new(any)) }()
	s.await("the statement waits for the lock", func() (waits bool) {
		_ = s.db.QueryRow("SELECT count(*) > 0 FROM pg_stat_activity WHERE $1 = ANY(pg_blocking_pids(pid))", holder).Scan(&waits)
		return waits || len(answer) > 0
	})
	s.await("the marks have expired", func() bool { return s.isCached(id) })
	return errors.Join(lock.Rollback(), <-answer)
}

// Each of the first products has a category of its own, and the others share the last one.
const lastCategory = 3

func createProducts(t *testing.T, address string, count int) *sql.DB {
	db, err := sql.Open("postgres", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	_, err = db.Exec(fmt.Sprintf("CREATE TABLE products AS SELECT n::text AS id, least(n, %d)::text AS category, 1 AS price FROM generate_series(0, %d) n", lastCategory, count-1))
	if err != nil {
		t.Fatal(err)
	}
	return db
}

// read reads all that depends on a product on a replica, and fails the test if something is behind the database.
func (s *site) read(p *replica, id int) error {
	category := min(id, lastCategory)
	return errors.Join(
		s.readPrice(p, "", id), s.readList(p, "", fmt.Sprint(category, ",0")), s.readList(p, "", fmt.Sprint(category, ",1")), s.readTotal(p),
		s.readPrice(p, "/local", id), s.readList(p, "/local", fmt.Sprint(category, ",0")),
	)
}

func (s *site) readList(p *replica, kind, key string) error {
	before, err := queryList(s.t.Context(), s.db, key)
	var got []int
	if err := errors.Join(err, p.call("GET", kind+"/list/"+key, &got)); err != nil {
		return err
	}
	s.reads.Add(1)
	if !slices.EqualFunc(got, before, func(got, before int) bool { return got >= before }) {
		s.t.Errorf("the database had %v for the list %s, and then %s/list returned %v", before, key, kind, got)
	}
	return nil
}

func (s *site) readTotal(p *replica) error {
	before, err := queryTotal(s.t.Context(), s.db)
	var got int
	if err := errors.Join(err, p.call("GET", "/total", &got)); err != nil {
		return err
	}
	s.reads.Add(1)
	if got < before {
		s.t.Errorf("the database had the sum %d, and then a read returned %d", before, got)
	}
	return nil
}

func (s *site) readPrice(p *replica, kind string, id int) error {
	before, err := queryPrice(s.t.Context(), s.db, fmt.Sprint(id))
	if err != nil {
		return err
	}
	var got int
	if err := p.call("GET", fmt.Sprint(kind, "/price/", id), &got); err != nil {
		return err
	}
	s.reads.Add(1)
	if got < before {
		s.t.Errorf("the database had the price %d for product %d, and then %s/price returned %d", before, id, kind, got)
	}
	return nil
}

// isCached reads a price on all replicas, and reports whether the caches have it and its list.
func (s *site) isCached(id int) bool {
	live := *s.live.Load()
	for _, p := range live {
		if s.read(p, id) != nil {
			return false
		}
	}
	var cached bool
	return live[0].call("GET", fmt.Sprint("/cached/", id), &cached) == nil && cached
}

func (s *site) isBackedUp() bool {
	live := *s.live.Load()
	var stats cluster.Stats
	backedUp := 0
	for _, p := range live {
		if p.call("GET", "/stats", &stats) != nil || stats.Members != len(live) {
			return false
		}
		backedUp += stats.SlotsBackedUp
	}
	return backedUp == stats.Slots
}

func (s *site) await(what string, done func() bool) {
	s.t.Helper()
	for begun := time.Now(); !done(); time.Sleep(50 * time.Millisecond) {
		if s.t.Failed() || time.Since(begun) > 3*time.Minute {
			s.t.Fatalf("gave up waiting until %s", what)
		}
	}
}
