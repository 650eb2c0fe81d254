package sim

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

// locals reads and changes a source through local caches.
type locals struct {
	apps[*localApp]
	w     *world
	db    *source
	reads atomic.Int64

	mu      sync.Mutex // guards settled
	settled []string   // the keys of the rows that have had their only change
}

// localApp has three caches of the same rows. Writers name the keys of rows and views, and the tags of lists.
// The loader of views reads the shared cache.
type localApp struct {
	rows, lists, views *local.Cache[string, int]
	shared             *cluster.Cache[int]
	// once has other rows. Each changes only once, so no later change hides that a node has kept an old value.
	once *local.Cache[string, int]

	// These are only there with the feature fresh.
	forgotten *local.Cache[string, int]           // its writer names nothing
	tokens    *local.Cache[string, time.Duration] // a value is the time of its end
}

func newLocals(w *world) workload { return &locals{w: w, db: newSource(w)} }

func (x *locals) open(p *process) {
	o := local.Options[string, int]{LoadMany: x.db.loadMany, ChangeTimeout: x.w.changeTimeout(), SourceLag: x.db.lag}
	a := &localApp{once: must(local.New(p.Node, "local-once", o))}
	if x.w.with("fresh") {
		o.Verify = func(_ string, cached, loaded int) bool { return cached == loaded }
		a.forgotten = must(local.New(p.Node, "local-forgotten", o))
		a.tokens = x.openTokens(p)
		o.Fresh = 300 * time.Millisecond
	}
	a.rows = must(local.New(p.Node, "local-rows", o))
	o.NegativeTTL = time.Minute // above any Fresh, so missing lists are refreshed
	if x.w.with("keytags") {
		o.KeyTags = func(key string) []string { return []string{tagOf(key)} }
	} else {
		o.Tags = func(key string, _ int) []string { return []string{tagOf(key)} }
	}
	a.lists = must(local.New(p.Node, "local-lists", o))
	a.shared = must(harness.NewCache(p.Node, "viewed", cluster.Options[int]{Load: x.db.load, ChangeTimeout: x.w.changeTimeout(), SourceLag: x.db.lag}))
	a.views = must(local.New(p.Node, "local-views", local.Options[string, int]{Load: a.shared.Get}))
	x.put(p, a)
}

// openTokens opens a cache whose source often fails.
func (x *locals) openTokens(p *process) *local.Cache[string, time.Duration] {
	return must(local.New(p.Node, "local-tokens", local.Options[string, time.Duration]{
		Fresh: 200 * time.Millisecond,
		TTLOf: func(_ string, end time.Duration) time.Duration { return end - x.w.now() },
		Load: func(context.Context, string) (time.Duration, error) {
			time.Sleep(rand.N(queryTakes))
			if rand.N(2) == 0 {
				return 0, errConnection
			}
			return x.w.now() + rand.N(time.Second), nil
		},
	}))
}

func (x *locals) readToken(s *story) {
	end, err := x.on(s.pick()).tokens.Get(context.Background(), "token")
	s.claim("no value is served after its end", always, err != nil || end >= s.begun, "it has ended at %v", end)
}

func (x *locals) callers() []caller {
	list := []caller{
		{2, 2 * time.Second, x.change},
		{5, 100 * time.Millisecond, func(s *story) { x.read(s, s.pick(), oneOf(s.r, rowKeys...)) }},
		{1, 100 * time.Millisecond, x.readView},
		{1, 200 * time.Millisecond, x.giveUp},
		{1, time.Second, x.changeOnce},
		{1, 200 * time.Millisecond, x.readInAHurry},
		{1, 200 * time.Millisecond, x.readNested},
	}
	if x.w.with("fresh") {
		list = append(list, caller{1, 200 * time.Millisecond, x.readToken})
	}
	return list
}

func (x *locals) change(s *story) {
	p := s.pick()
	a, tag := x.on(p), tagOf(oneOf(s.r, rowKeys...))
	keys := keysWithTag(rowKeys, tag)
	targets := []cluster.Target{a.rows.ForKeys(keys...), a.lists.ForTags(tag)}
	if s.oneIn(8) {
		targets[0] = a.rows.ForAll()
	}
	if tag == viewedTag {
		targets = append(targets, a.views.ForKeys(keys...), a.shared.ForKeys(keys...))
	}
	s.transact(p, func() { x.db.commit(s, keys...) }, targets...)
	s.readBack(s.witnesses(), func(s *story, p *process) { x.read(s, p, keys[0]) })
}

// changeOnce changes a new row that all processes have cached.
func (x *locals) changeOnce(s *story) {
	key := "once" + s.log.Next()
	s.readBack(s.all(takesCalls), func(s *story, p *process) { x.readOnce(s, p, key) })
	s = s.since(s.now())
	p := s.pick()
	s.transact(p, func() { x.db.commit(s, key) }, x.on(p).once.ForKeys(key))
	x.mu.Lock()
	defer x.mu.Unlock()
	x.settled = append(x.settled, key)
}

func (x *locals) readOnce(s *story, p *process, key string) {
	got, err := orAbsent(x.on(p).once.Get(context.Background(), key))
	x.reads.Add(1)
	if !s.failed("a local read", err) {
		x.db.claimNotBehind(s, announced, "the local-once", key, got)
	}
}

// viewedTag is that of the rows that have views. The changes of the others need no shared cache.
const viewedTag = "tag0"

// localReadTakes is the journal's limit for a wait, two queries, and one that is given up.
const localReadTakes = journalTakes + 5*queryTakes

const journalTakes = 100 * time.Millisecond

// read needs no other node, so no fault may make it fail or wait.
func (x *locals) read(s *story, p *process, key string) {
	ctx, cancel := within(time.Second)
	defer cancel()
	c := oneOf(s.r, x.on(p).rows, x.on(p).lists)
	var got int
	var err error
	switch s.r.IntN(3) {
	case 0:
		var rows map[string]int
		rows, err = c.GetMany(ctx, []string{"key0", key})
		got = rowIn(rows, key)
	case 1:
		got, err = orAbsent(c.GetOrLoad(ctx, key, func(ctx context.Context) (int, error) { return x.db.load(ctx, key) }))
	default:
		got, err = orAbsent(c.Get(ctx, key))
	}
	x.reads.Add(1)
	s.claimInTime("a read of the "+c.Name(), s.begun, localReadTakes)
	x.claimRead(s, "the "+c.Name(), key, got, err)
}

func (x *locals) claimRead(s *story, read, key string, got int, err error) {
	switch {
	case err == nil:
		x.db.claimNotBehind(s, announced, read, key, got)
	case errors.Is(err, cluster.ErrClosed):
		s.failed("a local read", err)
	default:
		s.claim("local reads succeed", timely, false, "%v", err)
	}
}

// readInAHurry has less time than most queries take.
func (x *locals) readInAHurry(s *story) {
	a, key := x.on(s.pick()), oneOf(s.r, rowKeys...)
	ctx, cancel := within(rand.N(queryTakes))
	defer cancel()
	got, err := orAbsent(oneOf(s.r, a.rows, a.lists).GetOrLoad(ctx, key, func(ctx context.Context) (int, error) { return x.db.load(ctx, key) }))
	x.reads.Add(1)
	if !errors.Is(err, context.DeadlineExceeded) {
		x.claimRead(s, "a hurried read", key, got, err)
	}
}

// readNested reads a list whose function reads the same cache, with its own context or the request's. Both keys have one tag.
func (x *locals) readNested(s *story) {
	c, key, usesRequest := x.on(s.pick()).lists, oneOf(s.r, rowKeys...), s.oneIn(2)
	request, cancel := within(time.Second)
	defer cancel()
	got, err := orAbsent(c.GetOrLoad(request, "outer/"+key, func(ctx context.Context) (int, error) {
		if usesRequest {
			ctx = request
		}
		return c.GetOrLoad(ctx, key, func(ctx context.Context) (int, error) { return x.db.load(ctx, key) })
	}))
	x.reads.Add(1)
	x.claimRead(s, "a nested read", key, got, err)
}

// giveUp reads beside callers that give up. Their functions return a row that is behind every other.
func (x *locals) giveUp(s *story) {
	p, key := s.pick(), oneOf(s.r, rowKeys...)
	ctx, cancel := within(queryTakes)
	defer cancel()
	time.AfterFunc(rand.N(2*queryTakes), cancel) // before the deadline, or after it
	var quitters sync.WaitGroup
	for _, c := range []*local.Cache[string, int]{x.on(p).rows, x.on(p).lists} {
		quitters.Go(func() {
			_, _ = c.GetOrLoad(ctx, key, func(context.Context) (int, error) {
				<-ctx.Done()
				return 0, nil
			})
		})
	}
	time.Sleep(time.Millisecond)
	x.read(s.since(s.now(), p), p, key)
	quitters.Wait()
}

func (x *locals) readView(s *story) {
	ctx, cancel := within(2 * time.Second)
	defer cancel()
	key := oneOf(s.r, keysWithTag(rowKeys, viewedTag)...)
	got, err := orAbsent(x.on(s.pick()).views.Get(ctx, key))
	x.reads.Add(1)
	if !s.failed("a read of a view", err) {
		x.db.claimNotBehind(s, marked|announced, "a view", key, got)
	}
}

func (x *locals) revisit(s *story, p *process) {
	for _, key := range rowKeys {
		x.read(s.since(s.now(), p), p, key)
	}
}

func (x *locals) probe(p *process) error {
	a := x.on(p)
	err := x.w.probeChange(p, a.rows.ForKeys("probe/"+p.Name()))
	for _, c := range []*local.Cache[string, int]{a.rows, a.lists, a.views} {
		x.reads.Add(2)
		err = errors.Join(err, probeKeeping(c.Name(), c.Get, c.Stats))
	}
	return err
}

// stillKeeps returns an error unless a process has the value that its last probe has loaded.
func (x *locals) stillKeeps(p *process) error {
	c := x.on(p).rows
	before := c.Stats().Misses
	_, err := c.Get(context.Background(), "probe0")
	if c.Stats().Misses > before {
		return errors.New("it has dropped its values")
	}
	return err
}

func (x *locals) check(s *story) {
	for _, p := range s.running() {
		x.revisit(s, p)
	}
	for _, key := range x.settled { // no caller runs
		s.readBack(s.running(), func(s *story, p *process) { x.readOnce(s, p, key) })
	}
	reads, queries := x.reads.Load(), x.db.queries.Load()
	s.claim("a local cache saves queries", always, queries <= reads, "%d reads made %d", reads, queries)
	if x.w.with("fresh") {
		x.claimNoAlarm(s.since(0))
		x.forgetInvalidation(s.since(s.now()))
	}
}

func (x *locals) claimNoAlarm(s *story) {
	for _, p := range s.running() {
		differed := x.on(p).rows.Stats().Differed + x.on(p).lists.Stats().Differed
		s.claim("Verify raises no false alarm", current|announced|upgraded, differed == 0, "%d values have differed on %v", differed, p)
	}
}

func (x *locals) forgetInvalidation(s *story) {
	const key = "forgotten0"
	c := x.on(s.pick()).forgotten
	old, _ := c.Get(context.Background(), key)
	x.db.commit(s, key)
	mended := await(3*time.Second, func() bool {
		row, _ := c.Get(context.Background(), key)
		return row > old
	})
	differed := c.Stats().Differed
	s.claim("Verify finds a forgotten invalidation", upgraded, mended && differed == 1, "%d values have differed", differed)
}
