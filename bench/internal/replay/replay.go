// Package replay sends the reads of a trace to six replicas whose cache is too small, and counts their queries.
package replay

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"

	"github.com/peercache/peercache/bench/internal/load"
)

const (
	// Replicas is how many replicas share the reads and the budget.
	Replicas = 6

	keyLen = 16
	// budgetShare is the budget divided by the bytes of the trace's distinct keys and values.
	budgetShare = 0.75
)

// Size is a size of values.
type Size struct {
	Name string
	// Bytes is the length of a value as JSON.
	Bytes int
	// lruCost is what the exact LRU is charged for an entry, with its key and its overhead.
	lruCost int64
}

// Sizes returns the sizes with which a trace is replayed.
func Sizes() []Size { return []Size{{"8 kB", 8000, 8300}, {"400 bytes", 400, 538}} }

// Workload is a trace with a size of values.
type Workload struct {
	Trace Trace
	Size  Size
}

// Name names the workload in a table.
func (w Workload) Name() string { return w.Trace.Name + ", " + w.Size.Name }

// Budget returns the bytes that the caches of all replicas have together.
func (w Workload) Budget() int64 {
	return int64(budgetShare * float64(w.Trace.distinctKeys()*(keyLen+w.Size.Bytes)))
}

// Page is the value of a key.
type Page struct{ Key, Text string }

// Database makes pages, and counts them.
type Database struct {
	text    string
	queries atomic.Uint64
}

// Query returns the page of a key.
func (d *Database) Query(key string) Page {
	d.queries.Add(1)
	return Page{Key: key, Text: d.text}
}

// Cache is a product in front of a Database.
type Cache struct {
	// Get reads a key at one of the replicas.
	Get func(ctx context.Context, replica int, key string) (Page, error)
	// RemoteHits returns how many reads have got their value over the network and without a query.
	RemoteHits func() uint64
}

// NewDatabase returns a database whose pages have the workload's size.
func (w Workload) NewDatabase() *Database {
	return &Database{text: strings.Repeat("x", w.Size.Bytes-keyLen-len(`{"Key":"","Text":""}`))}
}

// Queries returns how many pages the database has made.
func (d *Database) Queries() uint64 { return d.queries.Load() }

// Result describes the reads after the first third, which only warms the cache up.
type Result struct {
	Queries    float64 // in 1,000 reads
	RemoteHits float64 // in 1,000 reads
}

// Run makes the reads one after the other, each at a replica that the seed picks, and checks their values.
func (w Workload) Run(ctx context.Context, c Cache, db *Database, seed uint64) (Result, error) {
	random := rand.New(rand.NewPCG(seed, 0))
	readAll := func(reads []uint32) (totals, error) {
		for _, number := range reads {
			key := fmt.Sprintf("%0*x", keyLen, load.Mix(uint64(number)))
			page, err := c.Get(ctx, random.IntN(Replicas), key)
			if err != nil {
				return totals{}, fmt.Errorf("replay: %w", err)
			}
			if page.Key != key || page.Text != db.text {
				return totals{}, errors.New("replay: a read has returned a wrong value")
			}
		}
		return totals{queries: db.Queries(), remoteHits: c.RemoteHits()}, nil
	}
	warmUp := len(w.Trace.Reads) / 3
	before, err := readAll(w.Trace.Reads[:warmUp])
	if err != nil {
		return Result{}, err
	}
	after, err := readAll(w.Trace.Reads[warmUp:])
	if err != nil {
		return Result{}, err
	}
	counted := len(w.Trace.Reads) - warmUp
	return Result{
		Queries:    1000 * float64(after.queries-before.queries) / float64(counted),
		RemoteHits: 1000 * float64(after.remoteHits-before.remoteHits) / float64(counted),
	}, nil
}

type totals struct{ queries, remoteHits uint64 }
