//go:build unix

package database

import (
	"context"
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/postgres"
)

// standbySite is a site whose loaders read a standby. Only product 0 changes.
type standbySite struct {
	*site
	standby *sql.DB
	newKeys int
}

// Three processes read a price from a standby that lags, through shared and local caches, by key and by tag.
// They change it, and at last the writer is killed just after its commit.
func TestNoReadIsBehindAStandby(t *testing.T) {
	primary := postgres.Start(t)
	s := &standbySite{site: &site{t: t, db: createProducts(t, primary, 1)}}
	standby := postgres.StartStandby(t, primary, standbyDelay)
	var err error
	if s.standby, err = sql.Open("postgres", standby); err != nil {
		t.Fatal(err)
	}
	defer s.standby.Close()
	t.Setenv("REPLICA_STANDBY", standby)
	var replicas []*replica
	for range 3 {
		replicas = append(replicas, startReplica(t, primary, replicas))
	}
	s.live.Store(&replicas)
	s.await("every entry has a backup", s.isBackedUp)

	s.await("loaders read the standby", s.loadsFromStandby)
	s.await("there were reads while the standby lagged", func() bool { return s.raiseAndRead(replicas[0], "") > 0 })
	s.await("loaders read the standby again", s.loadsFromStandby)

	s.live.Store(new(replicas[1:]))
	before, reads := s.priceAt(s.db), 0
	s.await("a replica has committed", func() bool { // on a busy machine, Change may refuse
		reads = s.raiseAndRead(replicas[0], "?die")
		return s.priceAt(s.db) > before
	})
	if err := replicas[0].Wait(); fmt.Sprint(err) != "signal: killed" {
		t.Fatalf("the replica has ended with %v", err)
	}
	s.await("loaders read the standby after the kill", func() bool {
		behind, _ := s.readEverywhere(before + 1)
		if len(behind) > 0 {
			t.Errorf("after the kill, these are behind: %v", behind)
		}
		return s.loadsFromStandby()
	})
	t.Logf("%d reads, %d of them after the kill while the standby lagged", s.reads.Load(), reads)
}

func (s *standbySite) priceAt(db *sql.DB) int {
	price, err := queryPrice(s.t.Context(), db, "0")
	if err != nil {
		s.t.Fatal(err)
	}
	return price
}

// raiseAndRead raises the price, and reads it until the standby has it. It returns how many reads were certainly before that.
func (s *standbySite) raiseAndRead(writer *replica, query string) (lagging int) {
	ctx, stop := context.WithCancel(s.t.Context())
	defer stop()
	before, took := s.priceAt(s.db), make(chan time.Duration, 1)
	begun := time.Now()
	go func() { took <- s.awaitAtStandby(ctx, before+1).Sub(begun) }() // ends with stop
	if err := writer.call("POST", "/raise/0"+query, new(any)); err != nil {
		s.t.Log("the request of the change:", err)
	}
	price := s.priceAt(s.db)
	var behind []string
	s.await("the standby has the change", func() bool {
		old, reads := s.readEverywhere(price)
		behind = append(behind, old...)
		if s.priceAt(s.standby) < price {
			lagging += reads
			return false
		}
		return true
	})
	stop()
	if lag := <-took; len(behind) > 0 && lag >= sourceLag {
		s.t.Skipf("the machine is too slow: the standby may have lagged by %v, and SourceLag is %v", lag, sourceLag)
	}
	if len(behind) > 0 {
		s.t.Errorf("the primary had %d, and then %d reads were behind, first of %s", price, len(behind), behind[0])
	}
	return lagging
}

// awaitAtStandby returns the time when the standby has a price, or when ctx has ended.
func (s *standbySite) awaitAtStandby(ctx context.Context, price int) time.Time {
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		if got, err := queryPrice(ctx, s.standby, "0"); err == nil && got >= price {
			break
		}
	}
	return time.Now()
}

// readEverywhere returns the caches that have a lower price on some replica, and how many have answered.
func (s *standbySite) readEverywhere(price int) (behind []string, reads int) {
	for _, p := range *s.live.Load() {
		var quotes map[string]quote
		_ = p.call("GET", "/quotes/0", &quotes) // a failure is no read
		reads += len(quotes)
		for name, got := range quotes {
			if got.Price < price {
				behind = append(behind, name)
			}
		}
	}
	s.reads.Add(int64(reads))
	return behind, reads
}

// loadsFromStandby reports whether all caches load a new key with the product's tag from the standby. It leaves the price cached.
func (s *standbySite) loadsFromStandby() bool {
	s.readEverywhere(0)
	s.newKeys++
	var quotes map[string]quote
	if (*s.live.Load())[0].call("GET", fmt.Sprint("/quotes/0,", s.newKeys), &quotes) != nil {
		return false
	}
	for _, got := range quotes {
		if !got.FromStandby {
			return false
		}
	}
	return true
}
