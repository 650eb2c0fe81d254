package model

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

var (
	keys      = []string{"k0", "k1", "k2"}
	tagNames  = []string{"a", "b", "c"}
	nodeNames = []string{"n1", "n2", "n3", "client"}

	errSource = errors.New("the source has failed")
)

const (
	loadTakes     = 16 * time.Millisecond
	slowLoadTakes = 40 * time.Millisecond
	refreshTakes  = slowLoadTakes + 3*travel // at most
	stepTakes     = 200 * time.Millisecond   // at most
)

// sourceState says what the loaders do during a step.
type sourceState int

const (
	hasValue sourceState = iota
	isSlow
	hasNothing
	fails
)

// step is one call with all that any method may need. It does not depend on other steps, so any may be left out.
type step struct {
	pause   time.Duration // before it
	call    string
	node    int
	key     string
	keys    []string
	value   int64
	ttl     time.Duration // 0: none
	tags    []string
	variant int // picks a condition, or what a function does
	source  sourceState
	audit   bool // all keys and tags are compared after it
}

// plan is what a seed has drawn.
type plan struct {
	seed    uint64
	opens   constructor
	options drawn
	steps   []step
	full    bool // another cache fills the nodes
}

// run is one execution of a plan. Only the bubble's first goroutine uses it, apart from load.
type run struct {
	*model
	opens   constructor
	given   options // to the constructor
	ctx     context.Context
	start   time.Time
	nodes   []*cluster.Node
	caches  []*cluster.Cache[int64]
	viewers []*cluster.Cache[int64] // without options, so that a look changes nothing
	reads   map[string]seen         // the last of each key
	trace   []string
	taken   int // steps
	failed  bool

	changing []string // the keys that a Change of the current step concerns

	mu      sync.Mutex // guards what follows
	current step
	loads   map[string]int  // in the current step
	primary map[string]bool // whether ChangedLately held for the first of these
}

// execute runs a plan up to the first difference from the model.
func (p plan) execute(t *testing.T) *run {
	given, meant := p.opens.options(p.options)
	r := &run{model: newModel(meant), opens: p.opens, given: given, ctx: context.Background(), reads: map[string]seen{}}
	harness.Simulate(t, p.seed, simnet.LAN(), func(s *harness.Simulation) {
		s.Quiet, s.Full = true, p.full
		r.o.Reserve = max(r.o.Reserve, s.Reserve())
		s.Near = []time.Duration{0, 0, time.Second, -1}[p.seed%4]
		for _, n := range s.Cluster(3) {
			r.open(s.T, n.Node)
		}
		s.TurnOver()
		r.open(s.T, s.JoinWith(s.Host(), "client", func(c *cluster.Config) { c.Client = true }).Node)
		time.Sleep(r.o.SourceLag) // until then all loaders read the primary
		r.start = time.Now()
		for i, st := range p.steps {
			st.audit = st.audit || i == len(p.steps)-1
			if !r.failed {
				r.take(st)
			}
		}
	})
	return r
}

func (r *run) open(t *testing.T, n *cluster.Node) {
	o := r.given
	o.Reserve = r.o.Reserve
	if o.Load != nil {
		o.Load = r.loadOne
	}
	if o.LoadMany != nil {
		o.LoadMany = r.load
	}
	open := cluster.NewLoadingCache[int64]
	if r.opens == newCache {
		open = cluster.NewCache[int64]
	}
	c, err := open(n, "model", o)
	viewer, viewerErr := cluster.NewCache(n, "model", options{TTL: r.o.TTL, Codec: r.o.Codec})
	if err := errors.Join(err, viewerErr); err != nil {
		t.Fatal(err)
	}
	r.nodes = append(r.nodes, n)
	r.caches, r.viewers = append(r.caches, c), append(r.viewers, viewer)
}

func (st step) valueOf(key string) int64 {
	return st.value + valueStep*int64(1+slices.Index(keys, key))
}

func (r *run) load(ctx context.Context, keys []string) (map[string]int64, error) {
	r.mu.Lock()
	st := r.current
	for _, key := range keys {
		r.loads[key]++
		if r.loads[key] == 1 {
			r.primary[key] = cluster.ChangedLately(ctx)
		}
	}
	r.mu.Unlock()
	takes := loadTakes
	if st.source == isSlow {
		takes = slowLoadTakes
	}
	select {
	case <-time.After(takes):
	case <-ctx.Done():
		return nil, errSource
	}
	switch st.source {
	case fails:
		return nil, errSource
	case hasNothing:
		return nil, nil
	}
	values := map[string]int64{}
	for _, key := range keys {
		values[key] = st.valueOf(key)
	}
	return values, nil
}

func (r *run) loadOne(ctx context.Context, key string) (int64, error) {
	values, err := r.load(ctx, []string{key})
	switch {
	case err != nil || len(values) > 0:
		return values[key], err
	case r.opens == newCache:
		return 0, cluster.ErrNotFound
	}
	return 0, sql.ErrNoRows
}

// sourceOf tells the model what load returns.
func (r *run) sourceOf(st step) func(string) content {
	return func(key string) content {
		switch {
		case st.source == hasNothing:
			return nothing
		case st.source == fails, st.source == isSlow && r.o.LoadTimeout > 0:
			return content{err: errSource}
		}
		return content{value: st.valueOf(key)}
	}
}

// take makes a step's call, lets its refreshes end, and compares which loaders have run.
func (r *run) take(st step) {
	r.taken++
	time.Sleep(st.pause)
	r.passWindows()
	r.mu.Lock()
	r.current, r.loads, r.primary = st, map[string]int{}, map[string]bool{}
	r.mu.Unlock()
	r.begun, r.source = time.Now(), r.sourceOf(st)
	r.mustLoad, r.mayLoad, r.changing = map[string]int{}, map[string]int{}, nil

	calls[st.call](r, r.caches[st.node], st)

	if len(r.background) > 0 {
		time.Sleep(refreshTakes)
	}
	time.Sleep(travel)
	r.finishRefreshes()
	r.compareLoads()
	if st.audit && !r.failed {
		r.audit(r.viewers[st.variant%len(r.viewers)])
	}
	if took := time.Since(r.begun); took > stepTakes {
		r.failf("the step has taken %v", took)
	}
}

// passWindows waits until nothing changes by itself for the time of a step.
func (r *run) passWindows() {
	near := func(w window) bool {
		return time.Now().Before(w.to.Add(travel)) && time.Until(w.from) < stepTakes+travel
	}
	for all := r.windows(); slices.ContainsFunc(all, near); {
		time.Sleep(time.Until(all[slices.IndexFunc(all, near)].to.Add(travel)))
	}
}

func (r *run) compareLoads() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, key := range keys {
		got, want := r.loads[key], r.mustLoad[key]
		if got > 0 {
			result := r.source(key)
			r.trace = append(r.trace, fmt.Sprintf("%18s the loader of %s returns %s", "", key, r.describe(key, result.value, result.err)))
		}
		if got < want || got > want+r.mayLoad[key] {
			r.failf("the loader of %s has run %d times, want %d", key, got, want)
		}
		if got > 0 && r.primary[key] != r.needsPrimary(key) && (!r.primary[key] || !r.maySharePrimary()) {
			r.failf("for the loader of %s, ChangedLately is %t", key, r.primary[key])
		}
	}
}

func (r *run) needsPrimary(key string) bool {
	return r.o.SourceLag > 0 && (r.lately[key].ahead() || slices.Contains(r.changing, key))
}

// maySharePrimary reports whether a key may have been loaded together with one that needs the primary.
func (r *run) maySharePrimary() bool {
	return r.current.call == "GetMany" && slices.ContainsFunc(r.current.keys, r.needsPrimary)
}

// audit compares the values, ends and tags of all keys.
func (r *run) audit(viewer *cluster.Cache[int64]) {
	r.trace = append(r.trace, "then all keys are read, without a loader")
	defer func() {
		if !r.failed {
			r.trace = r.trace[:len(r.trace)-1]
		}
	}()
	for _, key := range keys {
		item, err := viewer.Read(r.ctx, key)
		r.wantItem(key, item, err, r.entry(key).content)
	}
	for _, tag := range tagNames {
		r.wantKeys("with the tag "+tag, viewer.KeysWithTag(r.ctx, tag), r.list(tag))
	}
}

// describe names a value with what the options make of it.
func (r *run) describe(key string, v int64, err error) string {
	if err != nil {
		return fmt.Sprintf("%q", err)
	}
	text := fmt.Sprint(v)
	if r.o.Tags != nil {
		text += fmt.Sprintf(" (Tags: %v)", r.o.Tags(key, v))
	}
	if r.o.TTLOf != nil {
		text += fmt.Sprintf(" (TTLOf: %v)", r.o.TTLOf(key, v))
	}
	return text
}

// logf notes a call before it is made.
func (r *run) logf(st step, format string, args ...any) {
	at := time.Since(r.start).Round(time.Millisecond)
	r.trace = append(r.trace, fmt.Sprintf("%8v %7s: %s", at, nodeNames[st.node], fmt.Sprintf(format, args...)))
}

func (r *run) failf(format string, args ...any) {
	if !r.failed {
		r.trace = append(r.trace, "but "+fmt.Sprintf(format, args...))
	}
	r.failed = true
}

// is is errors.Is, also for a loader's error of which only the text has come from another node.
func is(err, want error) bool {
	return errors.Is(err, want) || want == errSource && err != nil && strings.Contains(err.Error(), want.Error())
}

// wantError reports whether the call has succeeded.
func (r *run) wantError(err error, want outcomes) bool {
	if errors.Is(err, cluster.ErrUnavailable) || !slices.ContainsFunc(want, func(w error) bool { return is(err, w) }) {
		r.failf("it returns %v, want one of %v", err, want)
	}
	return err == nil
}

func (r *run) wantValue(key string, v int64, err error, want content) {
	if !is(err, want.err) || errors.Is(err, cluster.ErrUnavailable) || err == nil && v != want.value {
		r.failf("%s has %s, want %s", key, r.describe(key, v, err), r.describe(key, want.value, want.err))
	}
}

func (r *run) wantItem(key string, item cluster.Item[int64], err error, want content) {
	r.wantValue(key, item.Value, err, want)
	if !want.end.has(item.Expires) {
		r.failf("%s ends at %s, want %s to %s", key, r.clock(item.Expires), r.clock(want.end.from), r.clock(want.end.to))
	}
	if item.Deleted && r.entry(key).deletedAt == 0 {
		r.failf("%s counts as deleted, and never was", key)
	}
}

func (r *run) clock(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return t.Sub(r.start).Round(time.Millisecond).String()
}

func (r *run) wantKeys(which string, listing func(func(string, error) bool), want []string) {
	var got []string
	for key, err := range listing {
		r.wantError(err, succeeds)
		got = append(got, key)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		r.failf("the keys %s are %v, want %v", which, got, want)
	}
}
