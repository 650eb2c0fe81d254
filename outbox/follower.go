package outbox

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/quietlog"
	"github.com/peercache/peercache/internal/symptoms"
)

const (
	pollEvery     = 100 * time.Millisecond // how often the active follower polls for its cluster
	renewEvery    = time.Second            // how often a standby follower runs a round and renews its registration
	spareEvery    = 5 * time.Second        // the same period for spare followers, those beyond the maxReady oldest
	inspectEvery  = 10 * time.Second
	warnEvery     = 10 * time.Second
	takeoverAfter = 3 * time.Second
	expireAfter   = 15 * time.Second
	lateAfter     = 30 * time.Second // an older record is logged, and shows in the status
	witnessWait   = 5 * time.Second  // how long a new follower waits for a peer's proof that it need not clear
	askTimeout    = time.Second
	stepTimeout   = 5 * time.Second // for a statement, or the removals in one cache
	maxWait       = 30 * time.Second

	freeOverhead = 4 * time.Millisecond  // if reads waste more server time than this, the follower pauses between them
	recordCost   = 20 * time.Microsecond // server time for each new record that does not count as a read's overhead
	restFactor   = 40                    // pause after a slow read, as a multiple of its overhead: 2.5 % of a server core
	maxRest      = 10 * time.Second
	countFactor  = 1000 // pause after counting the records that nobody follows, as a multiple of the count's duration
	maxCountRest = 5 * time.Minute
	maxReady     = 3 // healthy followers that read records; younger ones only stay registered

	maxBacklog    = 50_000 // records of one cache; more become a Clear. They pile up for expireAfter when a replica crashes.
	maxUnfollowed = 10_000 // more records of a cache that no replica follows are compacted into one Clear
	maxReread     = 1000   // if a read has more old records than this, the next read fetches only their hash
	maxWarnings   = 16
	maxCompaction = 100_000 // records in one statement
	maxRemoval    = 500     // keys or tags in one call
	maxTags       = 1000    // distinct tags recorded within pollEvery; more become a Clear, because each costs a message to every member
	maxHanging    = 16      // limit on statements that the driver is still running, even after their deadline
)

// ErrClosed says that the follower or its node was closed.
var ErrClosed = errors.New("outbox: the follower is closed")

// Cache is a *cluster.Cache with any type of value, or the result of a local cache's ByText.
type Cache interface {
	Name() string
	Delete(ctx context.Context, keys ...string) error
	InvalidateTags(ctx context.Context, tags ...string) error
	Clear(ctx context.Context) error
}

// Follower removes from caches what has changed in the database. Its methods may be called from any goroutine.
type Follower struct {
	store  store
	caches map[string]Cache
	order  []string // the caches' names, in the order of Follow's arguments
	peers  *peers
	log    *slog.Logger
	wake   chan struct{}
	stop   context.CancelFunc
	done   chan struct{} // closed when run has returned
	loop   loopState

	mu        sync.Mutex // guards the fields below
	next      *outcome   // outcome of the next round; nil if no call waits for it
	failure   error      // error of the last round, or nil
	succeeded time.Time  // when a round last had no failure
	stats     Stats
	found     inspection
}

// Stats are what a Follower has counted and last seen. Package metrics/outboxmetrics gives them to Prometheus.
type Stats struct {
	Working      bool          // this replica polls for its cluster
	OldestRecord time.Duration // the age of the oldest record of its caches; 0 on most replicas but the oldest three
	SinceSuccess time.Duration // time since the last round without a failure; normally up to 5 s
	Outside      int           // followers outside this cluster, for which this one keeps records
	Unfollowed   int           // records of caches that no replica follows, up to 100,000; 0 on most replicas but the oldest three
	Applied      uint64        // records whose entries it has removed
	Dropped      uint64        // records with an impossible key or tag
	Clears       uint64        // times that the follower has cleared a whole cache
	Failures     uint64        // rounds that failed, or met a text that no key of a local cache can have
}

// Follow starts a follower for the caches that the rules name. Call it on every replica, before the replica reads
// these caches. db must lead to the primary server, and the node must not be a client. A missing table or trigger is an error.
// If the loader of a shared cache reads another shared cache, pass that other one first.
//
// Follow waits as Wait does, and ctx limits only that. But it also starts with triggers that may miss some writes.
// The follower ends with the node, or with Close.
//
// After a crash or in a partition, records stay in the backlog until both sides have read them, or one side has not reached
// the database for 15 s. A replica that returns later clears the caches, unless it was only paused and its cluster kept following.
// A replica that starts alone clears them too, unless its data directory has missed no record. If it is empty and then
// joins a cluster that follows the outbox, the shared caches are kept.
func Follow(ctx context.Context, node *cluster.Node, db *sql.DB, config Config, caches ...Cache) (*Follower, error) {
	if node == nil || db == nil || slices.ContainsFunc(caches, isNil) {
		return nil, errors.New("outbox: Follow got nil for the node, the database or a cache")
	}
	if node.Stats().Client {
		return nil, errors.New("outbox: the node is a client, which holds no entries: call Follow on the members")
	}
	if err := config.check(); err != nil {
		return nil, err
	}
	config.Rules = slices.Clone(config.Rules)
	byName := make(map[string]Cache)
	for _, cache := range caches {
		if !slices.ContainsFunc(config.Rules, func(rule Rule) bool { return rule.Cache == cache.Name() }) {
			return nil, fmt.Errorf("outbox: no rule names the cache %q", cache.Name())
		}
		byName[cache.Name()] = cache
	}
	for _, rule := range config.Rules {
		if byName[rule.Cache] == nil {
			return nil, fmt.Errorf("outbox: a rule names the cache %q, which Follow was not given", rule.Cache)
		}
		if err := checkKeyFields(rule, byName[rule.Cache]); err != nil {
			return nil, err
		}
	}
	id := rand.Text()
	database := &postgres{
		db: db, config: config, follower: id, node: node.Name(),
		caches: slices.Sorted(maps.Keys(byName)), byName: byName, running: make(chan struct{}, maxHanging),
		costlyAt: time.Now(), // assume that the first reads are slow, since there may be a backlog
	}
	return start(ctx, node, database, id, caches, quietlog.FollowDefault(cmp.Or(config.Logger, slog.Default())))
}

func isNil(cache Cache) bool {
	value := reflect.ValueOf(cache)
	return cache == nil || value.Kind() == reflect.Pointer && value.IsNil()
}

// withHint adds advice to a PostgreSQL error that says that the outbox's tables are missing or not accessible.
func withHint(err error) error {
	var refusal interface{ SQLState() string }
	if !errors.As(err, &refusal) {
		return err
	}
	switch refusal.SQLState() {
	case "42P01", "3F000": // no such table, or schema
		return fmt.Errorf("%w: has Config.SQL run?", err)
	case "42501":
		return fmt.Errorf("%w: grant this role the use of the outbox's schema and tables", err)
	}
	return err
}

func start(ctx context.Context, n *cluster.Node, database store, id string, caches []Cache, log *slog.Logger) (*Follower, error) {
	found, err := database.inspect(ctx, true) // must come before the first read, because it chooses the scan for reading records
	if err != nil || found.missing != nil {
		return nil, cmp.Or(withHint(err), found.missing)
	}
	if _, _, err := database.records(ctx); err != nil { // read once, so that Follow fails at once if the table is missing
		return nil, withHint(err)
	}
	if err := database.register(ctx, expireAfter); err != nil {
		return nil, err
	}
	running, stop := context.WithCancel(context.Background())
	f := &Follower{
		store: database, caches: make(map[string]Cache), log: log,
		peers: &peers{node: n, follower: id, changedAt: make(map[string]uint64)},
		wake:  make(chan struct{}, 1), stop: stop, done: make(chan struct{}),
		loop:      loopState{restored: n.Stats().Restored > 0, postponed: make(map[string]Cache)},
		succeeded: time.Now(),
	}
	for _, cache := range caches {
		if f.caches[cache.Name()] == nil {
			f.order = append(f.order, cache.Name())
		}
		f.caches[cache.Name()] = cache
	}
	events, closeEvents := n.Events()
	view := f.peers.view // the node keeps its handlers for ever, so the handler must not reference the whole follower
	node.Of(n).Asks.Handle(servicePrefix+id, func(context.Context, string) ([]byte, error) {
		return []byte(view()), running.Err()
	})
	removeHook := node.Of(n).OnLeave(func(ctx context.Context) { _ = f.Close(ctx) }) // at worst the registration expires
	removeSymptoms := symptoms.Of(n).Add(f.addSymptoms)
	// Both goroutines end with Close or with the node.
	go func() {
		f.peers.watch(events)
		stop()
	}()
	go func() {
		f.run(running)
		closeEvents()
		removeHook()
		removeSymptoms()
		close(f.done)
	}()
	if _, err := f.awaitRound(ctx); err != nil {
		stop()
		return nil, err
	}
	return f, nil
}

// Wait returns nil once all that was committed before the call has reached this replica's caches. It polls at once,
// and concurrent calls share a poll. It outlasts failures until ctx ends, for 30 s at most, and then names the last one.
//
// It fails at once if the triggers may miss some writes, such as those of logical replication, or if a
// column's type has no text that the key of its local cache can have.
// But it does not cover the tables in [Follower.Warnings] that have no triggers or are foreign.
// If a single row's text does not parse, such as abc for an integer, the follower clears the cache and logs a failure.
func (f *Follower) Wait(ctx context.Context) error {
	round, err := f.awaitRound(ctx)
	if err != nil {
		return err
	}
	return round.unsound
}

// awaitRound waits for the first successful round of polling that begins after the call, for maxWait at most.
func (f *Follower) awaitRound(ctx context.Context) (*outcome, error) {
	ctx, cancel := requestctx.WithTimeout(ctx, maxWait)
	defer cancel()
	for {
		f.mu.Lock()
		if f.next == nil {
			f.next = &outcome{done: make(chan struct{})}
		}
		round := f.next
		f.mu.Unlock()
		tasks.Signal(f.wake)
		select {
		case <-round.done:
			if round.err == nil {
				return round, nil
			}
		case <-f.done:
			return nil, ErrClosed
		case <-ctx.Done():
			f.mu.Lock()
			defer f.mu.Unlock()
			return nil, errors.Join(fmt.Errorf("outbox: the caches may be behind the database: %w", ctx.Err()), f.failure)
		}
	}
}

// Close stops the follower, and waits for that until ctx ends. The node's Leave calls it.
func (f *Follower) Close(ctx context.Context) error {
	f.stop()
	select {
	case <-f.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("outbox: closing: %w", ctx.Err())
	}
}

// Stats returns the follower's figures as of its last round. It asks neither the database nor another node.
func (f *Follower) Stats() Stats {
	f.mu.Lock()
	defer f.mu.Unlock()
	stats := f.stats
	stats.SinceSuccess = time.Since(f.succeeded)
	return stats
}
