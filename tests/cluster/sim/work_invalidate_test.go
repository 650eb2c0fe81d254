package sim

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

// invalidations changes rows that all processes have cached, in each way that the manual shows, and at once reads them on
// all processes. Its calls wait through a failover, so they end just when a node that was dropped must have stopped serving.
// Each row has one writer, because another writer's change would drop the value that this one has overlooked.
type invalidations struct {
	w     *world
	db    *source
	lanes []*lane
}

// rowCache is what local and shared caches have in common.
type rowCache interface {
	Get(context.Context, string) (int, error)
	GetMany(context.Context, []string) (map[string]int, error)
	Delete(context.Context, ...string) error
	InvalidateTags(context.Context, ...string) error
	Clear(context.Context) error
	ForKeys(...string) cluster.Target
	ForTags(...string) cluster.Target
	ForAll() cluster.Target
}

// A lane is a cache with one writer.
type lane struct {
	apps[rowCache]
	name    string
	isLocal bool
	fresh   time.Duration

	mu      sync.Mutex // guards what follows
	resting []string   // the keys that nobody writes now, oldest first
	owed    []removal
}

// A removal has failed, so its node repeats it in the background.
type removal struct {
	key string
	by  *process
}

// restingKeys is how many keys of a lane stay cached, so that some have outlived a fault when they are changed.
const restingKeys = 16

func newInvalidations(w *world) workload {
	const fresh = 200 * time.Millisecond
	return &invalidations{w: w, db: newPrimary(w), lanes: []*lane{
		{name: "local-a", isLocal: true},
		{name: "local-b", isLocal: true},
		{name: "local-fresh", isLocal: true, fresh: fresh},
		{name: "shared-a"},
		{name: "shared-b"},
		{name: "shared-fresh", fresh: fresh},
	}}
}

// open gives each row its key as a tag.
func (x *invalidations) open(p *process) {
	keyTags := func(key string) []string { return []string{key} }
	tags := func(key string, _ int) []string { return []string{key} }
	if x.w.with("keytags") {
		tags = nil
	} else {
		keyTags = nil
	}
	for _, l := range x.lanes {
		if l.isLocal {
			l.put(p, must(local.New(p.Node, l.name, local.Options[string, int]{Load: x.db.load, Fresh: l.fresh, KeyTags: keyTags, Tags: tags})))
			continue
		}
		l.put(p, harness.Patient(must(harness.NewCache(p.Node, l.name, cluster.Options[int]{
			Load: x.db.load, Fresh: l.fresh, KeyTags: keyTags, Tags: tags,
			NegativeTTL: time.Hour, ChangeTimeout: local.DefaultChangeTimeout,
		})), 0))
	}
}

func (x *invalidations) callers() (list []caller) {
	for _, l := range x.lanes {
		list = append(list, caller{1, 500 * time.Millisecond, func(s *story) { x.change(s, l) }})
	}
	return list
}

// take returns a key for the writer. A new one is not cached yet.
func (l *lane) take(s *story) (key string, isNew bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.resting) < 2 || s.oneIn(4) {
		return "row" + s.log.Next(), true
	}
	at := s.r.IntN(len(l.resting))
	key = l.resting[at]
	l.resting = slices.Delete(l.resting, at, at+1)
	return key, false
}

func (l *lane) giveBack(key string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.resting = append(l.resting, key)
	l.resting = l.resting[max(len(l.resting)-restingKeys, 0):]
}

func (x *invalidations) change(s *story, l *lane) {
	key, isNew := l.take(s)
	var queryEnds time.Duration
	if isNew || l.fresh > 0 && s.oneIn(2) { // the change overtakes a load or a refresh, which has read the old row
		takes := harness.Between(s.r, 100*time.Millisecond, 700*time.Millisecond)
		x.db.slowDownOnce(key, takes)
		reader := s.fork()
		s.tasks.Go(func() { x.read(reader, l, reader.pick(), key) })
		time.Sleep(queryTakes + s.roundTrip())
		queryEnds = s.now() + takes
	}
	if !x.write(s, l, key) {
		return
	}
	x.readEverywhere(s, l, key)
	time.Sleep(max(queryEnds-s.now(), s.roundTrip()))
	x.readEverywhere(s, l, key) // this also caches the row for its next change
	l.giveBack(key)
}

// write changes a row, and reports whether all processes must now read the new one.
func (x *invalidations) write(s *story, l *lane, key string) bool {
	ctx, p := context.Background(), s.pick()
	c := l.on(p)
	target, remove := c.ForKeys(key), func() error { return c.Delete(ctx, key) }
	if s.oneIn(40) {
		target, remove = c.ForAll(), func() error { return c.Clear(ctx) }
	} else if s.oneIn(3) {
		target, remove = c.ForTags(key), func() error { return c.InvalidateTags(ctx, key) }
	}
	if s.oneIn(2) {
		commit := func(ctx context.Context) error { return x.commit(ctx, s, l, p, key) }
		return !s.failed("a Change", p.Change(ctx, commit, target))
	}
	x.db.commitUnannounced(s, key)
	if s.failed("an invalidation", remove()) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.owed = append(l.owed, removal{key, p})
		return false
	}
	if s.stateOf(p) == killed {
		return false
	}
	x.db.noteInvalidated(key)
	return true
}

func (x *invalidations) commit(ctx context.Context, s *story, l *lane, p *process, key string) error {
	if s.oneIn(4) { // these reads must not cache the old row again
		x.readEverywhere(s, l, key)
	}
	p.stall.Wait()
	if s.stateOf(p) > leaving || ctx.Err() != nil {
		return context.DeadlineExceeded
	}
	x.db.commit(s, key)
	if s.oneIn(2) {
		x.readEverywhere(s, l, key)
	}
	p.stall.Wait()
	return nil
}

func (x *invalidations) readEverywhere(s *story, l *lane, key string) {
	s.readBack(s.all(hasNode), func(s *story, p *process) { x.read(s, l, p, key) })
}

// read leaves it to other workloads to claim that reads succeed.
func (x *invalidations) read(s *story, l *lane, p *process, key string) {
	ctx, cancel := within(time.Second)
	defer cancel()
	s = s.since(s.now(), p)
	var got int
	var err error
	if s.oneIn(4) {
		var rows map[string]int
		rows, err = l.on(p).GetMany(ctx, []string{key})
		got = rowIn(rows, key)
	} else {
		got, err = orAbsent(l.on(p).Get(ctx, key))
	}
	if err != nil {
		return
	}
	needs := marked
	if l.isLocal {
		needs = announced
	} else if _, by := x.db.promisedAt(key, s.begun-1); by.isUnannounced {
		needs = current
	}
	x.db.claimNotBehind(s, needs, "the cache "+l.name, key, got)
}

func (l *lane) restingNow() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.resting)
}

func (x *invalidations) revisit(s *story, p *process) {
	var reads sync.WaitGroup
	for _, l := range x.lanes {
		for _, key := range l.restingNow() {
			reader := s.fork()
			reads.Go(func() { x.read(reader, l, p, key) })
		}
	}
	reads.Wait()
}

func (x *invalidations) probe(p *process) error {
	return x.w.probeChange(p, x.lanes[0].on(p).ForKeys(fmt.Sprint("probe/", p)))
}

// check also reads the rows whose removal has failed. A cluster that has healed has no removals queued.
func (x *invalidations) check(s *story) {
	for _, l := range x.lanes {
		for _, r := range l.owed { // no caller runs
			if s.stateOf(r.by) == serving {
				x.db.noteInvalidated(r.key)
				x.readEverywhere(s, l, r.key)
			}
		}
	}
	for _, p := range s.running() {
		x.revisit(s, p)
	}
}
