package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

const (
	standbyLag = 200 * time.Millisecond
	queryTakes = 20 * time.Millisecond // at most, both before and after it reads
	// absent stands for a miss.
	absent = -1
)

// changeTimeout is short, so that faults outlast it. But the marks must fit into it on a healthy cluster.
func (w *world) changeTimeout() time.Duration {
	if w.mayStaySlow {
		return fewRoundTrips * (w.roundTrip() + harmlessTrip)
	}
	return max(300*time.Millisecond, fewRoundTrips*w.roundTrip())
}

var rowKeys = []string{"key0", "key1", "key2", "key3", "key4", "key5"}

// tagOf gives two of rowKeys each tag.
func tagOf(key string) string { return fmt.Sprint("tag", key[len(key)-1]%3) }

func keysWithTag(keys []string, tag string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return tagOf(key) != tag })
}

// source is a table of a database. A row is the number of its changes plus one, and is absent if that is a multiple of 4.
type source struct {
	w       *world
	lag     time.Duration // of the standby, which loaders read unless ChangedLately holds
	queries atomic.Int64

	slowOnce sync.Map // by key: how much longer its next query takes after it has read

	mu      sync.Mutex // guards commits
	commits map[string][]commit
}

type commit struct {
	begun, at     time.Duration // when its change began, and when it took effect
	isUnannounced bool          // it runs outside of a Change, and an invalidation follows
	promised      time.Duration // from then on no read may be behind it
}

func newPrimary(w *world) *source { return &source{w: w, commits: make(map[string][]commit)} }

func newSource(w *world) *source {
	db := newPrimary(w)
	if w.with("standby") {
		db.lag = standbyLag
	}
	return db
}

// commit changes rows for the story of a change.
func (db *source) commit(s *story, keys ...string) {
	db.add(commit{begun: s.begun, at: s.now(), promised: s.now()}, keys...)
}

// commitUnannounced changes a row that caches may be behind until noteInvalidated.
func (db *source) commitUnannounced(s *story, key string) {
	db.add(commit{begun: s.begun, at: s.now(), isUnannounced: true, promised: harness.ForEver}, key)
}

func (db *source) add(c commit, keys ...string) {
	db.mu.Lock()
	defer db.mu.Unlock()
	for _, key := range keys {
		db.commits[key] = append(db.commits[key], c)
	}
}

func (db *source) noteInvalidated(key string) {
	db.mu.Lock()
	defer db.mu.Unlock()
	list := db.commits[key]
	list[len(list)-1].promised = db.w.now()
}

func (db *source) slowDownOnce(key string, by time.Duration) { db.slowOnce.Store(key, by) }

// rowAt returns a row as it was at a time, and the commit that made it so.
func (db *source) rowAt(key string, at time.Duration) (row int, by commit) {
	return db.last(key, func(c commit) bool { return c.at <= at })
}

// promisedAt returns the oldest row that a read may return if it begins after a time.
func (db *source) promisedAt(key string, at time.Duration) (row int, by commit) {
	return db.last(key, func(c commit) bool { return c.promised <= at })
}

func (db *source) last(key string, counts func(commit) bool) (row int, by commit) {
	db.mu.Lock()
	defer db.mu.Unlock()
	for i, c := range slices.Backward(db.commits[key]) {
		if counts(c) {
			return i + 2, c
		}
	}
	return 1, commit{}
}

func (db *source) loadMany(ctx context.Context, keys []string) (map[string]int, error) {
	db.queries.Add(1)
	lag := db.lag
	if cluster.ChangedLately(ctx) {
		lag = 0
	}
	time.Sleep(time.Millisecond + rand.N(queryTakes-time.Millisecond))
	rows := make(map[string]int)
	for _, key := range keys {
		if row, _ := db.rowAt(key, db.w.now()-lag); row%4 != 0 {
			rows[key] = row
		}
	}
	time.Sleep(rand.N(queryTakes))
	if more, ok := db.slowOnce.LoadAndDelete(keys[0]); ok {
		time.Sleep(more.(time.Duration))
	}
	return rows, nil
}

func (db *source) load(ctx context.Context, key string) (int, error) {
	rows, _ := db.loadMany(ctx, []string{key})
	if row, ok := rows[key]; ok {
		return row, nil
	}
	return 0, cluster.ErrNotFound
}

const behind = "no read is behind the database"

// claimNotBehind claims that a read has returned nothing older than the row that was there when its story began.
// The promises in needs must have held since that row's change began. Reads must be current only during the story,
// because local caches drop their values when a partition ends.
func (db *source) claimNotBehind(s *story, needs promise, read, key string, got int) {
	want, by := db.promisedAt(key, s.begun-1)
	if got == 1 && want == 1 { // no row is older, so this is no check
		return
	}
	right := got >= want
	if got == absent {
		newest, _ := db.rowAt(key, s.now())
		nextAbsence := (want + 3) / 4 * 4
		right = nextAbsence <= newest
	}
	c := s.since(by.begun, s.used...).newClaim(behind, needs, right,
		"%s was %d since %v, and at %v %s returned %d", key, want, by.at, s.begun, read, got)
	c.readAt, c.readNeeds = s.begun, current
	if needs == announced { // the read needs no shared cache
		c.readNeeds = notified
	}
	s.addClaim(c)
}

func orAbsent(row int, err error) (int, error) {
	if cluster.IsMiss(err) {
		return absent, nil
	}
	return row, err
}

func rowIn(rows map[string]int, key string) int {
	if row, ok := rows[key]; ok {
		return row
	}
	return absent
}

// probeKeeping returns an error unless a cache keeps what it loads. No change ever names the key, except by its tag.
func probeKeeping(name string, get func(context.Context, string) (int, error), stats func() cluster.CacheStats) error {
	var before uint64
	for range 2 {
		before = stats().Misses
		if _, err := get(context.Background(), "probe0"); err != nil {
			return fmt.Errorf("a read of the %s fails: %w", name, err)
		}
	}
	if stats().Misses > before {
		return fmt.Errorf("the cache %s keeps no value", name)
	}
	return nil
}

func (w *world) probeChange(p *process, target cluster.Target) error {
	return w.quickly("a Change", func(ctx context.Context) error {
		return p.Change(ctx, func(context.Context) error { return nil }, target)
	})
}

var (
	errConnection = errors.New("the connection to the database has broken")
	errAbandoned  = errors.New("the transaction does not commit")
)

// transact runs a transaction in any of the ways that an application may. takeEffect changes the rows. The first target
// must have the ChangeTimeout changeTimeout.
func (s *story) transact(p *process, takeEffect func(), targets ...cluster.Target) {
	ctx := context.Background()
	runs, result := 0, error(nil)
	commit := func(ctx context.Context) error {
		runs++
		result = s.commit(ctx, p, takeEffect)
		return result
	}
	var err error
	if s.oneIn(2) {
		err = p.Change(ctx, commit, targets...)
	} else {
		err = s.announceFirst(p, commit, targets)
	}
	if err == errAbandoned {
		return
	}
	if runs == 0 && errors.Is(err, cluster.ErrCommitNotRun) {
		s.failed("a change", err)
		return
	}
	s.claim("a change returns the result of its one commit", always, runs == 1 && err == result,
		"it ran the commit %d times, with the result %v, and returned %v", runs, result, err)
}

// announceFirst uses BeginChange. The transaction's statements may show further targets, and may wait for a lock until
// the marks have expired.
func (s *story) announceFirst(p *process, commit func(context.Context) error, targets []cluster.Target) error {
	ctx, known := context.Background(), len(targets)
	if s.oneIn(3) {
		known = 1 + s.r.IntN(known)
	}
	change, err := p.BeginChange(ctx, targets[:known]...)
	if err != nil {
		return err
	}
	if s.oneIn(12) { // the application forgets it
		return errAbandoned
	}
	defer change.Rollback()
	if s.oneIn(3) {
		s.sleep(s.changeTimeout()/2, 4*s.changeTimeout())
	} else {
		s.sleep(time.Millisecond, s.changeTimeout())
	}
	p.stall.Wait()
	if s.oneIn(8) {
		change.Rollback()
		err := change.Commit(ctx, commit)
		s.claim("nothing is committed after a rollback", always, errors.Is(err, cluster.ErrCommitNotRun), "Commit returns %v", err)
		return errAbandoned
	}
	return change.Commit(ctx, commit, targets[known:]...)
}

// commit takes effect before its deadline or never. Some do so after their error.
func (s *story) commit(ctx context.Context, p *process, takeEffect func()) error {
	deadline, _ := ctx.Deadline()
	takes := harness.Between(s.r, 5*time.Millisecond, s.changeTimeout()-time.Millisecond)
	p.stall.Wait()
	if s.stateOf(p) > leaving || time.Until(deadline) < takes {
		return context.DeadlineExceeded
	}
	if s.oneIn(8) {
		s.tasks.Go(func() {
			time.Sleep(takes)
			takeEffect()
		})
		return errConnection
	}
	time.Sleep(takes)
	takeEffect()
	select {
	case p.committed <- struct{}{}:
	default:
	}
	s.sleep(time.Millisecond, 100*time.Millisecond)
	p.stall.Wait()
	return nil
}
