// Package application is a process that has a heap of its own and a cache. It tells what the cache adds to its
// resident memory, to its garbage collections and to its requests.
//
// application.go has the requests, caches.go the products, and values.go what they store.
package application

import (
	"cmp"
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
)

// Role is the name of the process's role.
const Role = "application"

// The questions that the process answers. The first must be DoStart.
const (
	DoStart = "start" // Start: nothing
	DoFill  = "fill"  // the size of the values: nothing
	DoServe = "serve" // a time.Duration: Served
)

const (
	// ownObjects and objectsPerRequest are the application's live heap, and what a request allocates.
	ownObjects        = 128_000
	objectsPerRequest = 64
	// bytesPerRequest is how much a filling application writes between two requests.
	bytesPerRequest = 32 << 10
	// warmReads bring the hot keys to where the cache keeps such keys.
	warmReads = 100_000
	// leastCollections is how many garbage collections a measurement spans at least.
	leastCollections = 3
)

// Start says which cache the application has.
type Start struct {
	Cache  string `json:"cache"`
	Memory int64  `json:"memory"`
	Values Values `json:"values"`
	// Limit is the process's GOMEMLIMIT. 0: it has none.
	Limit int64 `json:"limit"`
}

// Served is what a process takes while it serves requests.
type Served struct {
	Keys    int `json:"keys"`    // that were written
	Entries int `json:"entries"` // that the cache has
	// Resident is the most bytes during the requests. Peak is the most since the start, so it includes the filling.
	Resident int64 `json:"resident"`
	Peak     int64 `json:"peak"`
	// Managed is the most during the requests that a GOMEMLIMIT would count. It leaves out the program's code.
	Managed int64 `json:"managed"`
	// Request and Collection are CPU times. That of a request includes its share of the collections.
	Request    time.Duration `json:"request"`
	Collection time.Duration `json:"collection"`
}

// object is what an application's heap consists of.
type object struct {
	next *object
	text []byte
}

func newObject(next *object) *object {
	o := &object{next: next, text: make([]byte, 256)}
	for i := range o.text {
		o.text[i] = byte(i)
	}
	return o
}

// process belongs to the goroutine that answers the current question.
type process struct {
	Start
	store  *store
	own    []*object
	random *rand.Rand
	keys   int // the requests ask for numbers below it
	zipf   *rand.Zipf
}

// New is the process's proc.Role.
func New() (map[string]proc.Handler, func()) {
	p := &process{random: rand.New(rand.NewPCG(3, 4))}
	end := func() {
		if p.store != nil && p.store.close != nil {
			p.store.close()
		}
	}
	return map[string]proc.Handler{
		DoStart: proc.Handle(p.start), DoFill: proc.Handle(p.fill), DoServe: proc.Handle(p.serve),
	}, end
}

func (p *process) start(s Start) (_ any, err error) {
	debug.SetGCPercent(100) // the environment must not change the figures
	debug.SetMemoryLimit(cmp.Or(s.Limit, math.MaxInt64))
	p.Start = s
	for range ownObjects {
		p.own = append(p.own, newObject(nil))
	}
	if p.store, err = openStore(s); err != nil {
		return nil, err
	}
	p.keys = p.keysOf(s.Values)
	p.zipf = rand.NewZipf(p.random, 1.01, 1, uint64(p.keys-1))
	return nil, nil
}

func (p *process) keysOf(v Values) int {
	return v.Keys(p.Memory, p.store.overhead)
}

// request allocates objects, of which one replaces an older one in the application's heap, and reads one key.
func (p *process) request() error {
	var last *object
	for range objectsPerRequest {
		last = newObject(last)
	}
	last.next = nil
	p.own[p.random.IntN(len(p.own))] = last
	return p.readThrough()
}

// readThrough reads a key by Zipf's law, and stores its value after a miss. The hot keys are anywhere among all.
func (p *process) readThrough() error {
	key := Key(int(load.Mix(p.zipf.Uint64()) % uint64(p.keys)))
	found, err := p.store.get(key)
	if err != nil || found {
		return err
	}
	return p.store.set(key, p.Values.Size)
}

// fill writes values of a size, with requests in between. These go on reading the keys of the first size.
func (p *process) fill(size int) (any, error) {
	if p.store.set == nil {
		return nil, errors.New("application: there is no cache to fill")
	}
	p.Values.Size = size
	written := 0
	for number := range Writes(p.keysOf(p.Values)) {
		if err := p.store.set(Key(number), size); err != nil {
			return nil, err
		}
		written += KeyLen + size
		if written < bytesPerRequest {
			continue
		}
		written = 0
		if err := p.request(); err != nil {
			return nil, err
		}
	}
	for range min(warmReads, p.keysOf(p.Values)) {
		if err := p.readThrough(); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// serve makes requests for at least that long, from the end of one garbage collection to the end of another.
func (p *process) serve(atLeast time.Duration) (s Served, err error) {
	// In the long run, Go returns what only the filling has needed. The first collection then finds the heap at its usual size.
	debug.FreeOSMemory()
	if _, err := p.requests(1, 0); err != nil {
		return s, err
	}
	if s, err = p.requests(leastCollections, atLeast); err != nil {
		return s, err
	}
	if s.Peak, err = product.OwnPeakRSS(); err != nil {
		return s, err
	}
	load.Collect() // sweeps the garbage of the requests
	times := []time.Duration{load.Collect().CPU, load.Collect().CPU, load.Collect().CPU}
	slices.Sort(times)
	s.Collection = times[1]
	s.Keys, s.Entries = p.keys, p.store.count(p.keys)
	return s, nil
}

// requests ends with a garbage collection, once both minimums are reached. It sets Resident, Managed and Request.
func (p *process) requests(collections uint64, atLeast time.Duration) (s Served, _ error) {
	const batch = 128
	began, cpu, first := time.Now(), load.CPU(), load.GarbageSoFar().Collections
	seen := first
	for count := batch; ; count += batch {
		for range batch {
			if err := p.request(); err != nil {
				return s, err
			}
		}
		rss, err := product.RSS(os.Getpid())
		if err != nil {
			return s, err
		}
		s.Resident = max(s.Resident, rss)
		s.Managed = max(s.Managed, load.Managed())
		now := load.GarbageSoFar().Collections
		if now > seen && now-first >= collections && time.Since(began) >= atLeast {
			s.Request = (load.CPU() - cpu) / time.Duration(count)
			return s, nil
		}
		seen = now
	}
}
