package sim

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// loaders makes all calls on caches with a loader, each of whose loads returns a new value.
//
// A loaded value is stored only if nothing was written since its load began. So the history has it as a Set of unknown
// outcome that depends on that moment. A caller that waits for the load may get a value that is not stored. Its read says
// nothing about the cache, and is left out. So is a miss, which is the loader's answer.
type loaders struct {
	apps[[]*cluster.Cache[[]byte]]
	w     *world
	loads sync.Map // by value: the harness.Span of its load
	timed sync.Map // the set of each cacheAt whose loader has returned
}

type cacheAt struct {
	p    *process
	name string
}

// loadsWithin is how long a read may take. Its loader takes 64 ms at most, but another may have to lose its lease first.
const loadsWithin = 4 * time.Second

// loadTimeout is the default of Options.LoadTimeout. Until a node has seen how long its loader takes, its reads wait
// that long for an owner that is slow but alive.
const loadTimeout = 10 * time.Second

func newLoaders(w *world) workload { return &loaders{w: w} }

func (x *loaders) open(p *process) {
	open := func(name string, fresh time.Duration) *cluster.Cache[[]byte] {
		return openBytes(p, name, cluster.Options[[]byte]{
			Fresh: fresh,
			Load: func(_ context.Context, key string) ([]byte, error) {
				defer x.timed.Store(cacheAt{p, name}, true)
				return x.load(p, name+"/"+key)
			},
			Tags: func(_ string, value []byte) []string { return tagsOf(string(value)).Names() },
		})
	}
	x.put(p, []*cluster.Cache[[]byte]{open("loaded", 0), open("refreshed", 300*time.Millisecond)})
}

func tagsOf(value string) harness.TagSet {
	n, _ := strconv.Atoi(value)
	return harness.TagSet(n % 8)
}

func (x *loaders) load(p *process, key string) ([]byte, error) {
	s := x.w.newStory()
	start := harness.CallRecord{Client: s.id, Node: p.Name(), Call: s.begun, Ret: s.begun}
	set := start
	set.Kind, set.Value, set.After, set.Pending = harness.CallSet, s.log.Next(), &start, true
	set.Tags = tagsOf(set.Value)
	s.log.Add(key, set)
	s.sleep(time.Millisecond, 64*time.Millisecond)
	p.stall.Wait()
	x.loads.Store(set.Value, harness.Span{From: s.begun, To: s.now() + x.w.roundTrip()})
	if s.oneIn(7) {
		return nil, cluster.ErrNotFound
	}
	return []byte(set.Value), nil
}

func (x *loaders) callers() []caller { return []caller{{4, 100 * time.Millisecond, x.call}} }

func (x *loaders) call(s *story) {
	p, key := s.pick(), s.key()
	in := oneOf(s.r, x.on(p)...)
	limit := loadsWithin
	if _, isTimed := x.timed.Load(cacheAt{p, in.Name()}); !isTimed {
		limit += loadTimeout
	}
	c := s.logged(p, in.Name(), limit)
	defer c.cancel()
	end := func(key string, d harness.CallRecord, err error) {
		if d.Kind == harness.CallGet && (d.Value == "" && !d.Failed(err) || x.sharesLoad(in.Name()+"/"+key, d)) {
			s.claimInTime("a load", d.Call, c.limit)
			return
		}
		if d.Kind == harness.CallSet {
			d.Tags |= tagsOf(d.Value)
		}
		c.end(key, d, err)
	}
	switch s.r.IntN(10) {
	case 0:
		_ = in.Touch(c.ctx, key, time.Hour) // it changes no value, but its version must not bring an old one back
	case 1:
		d := c.record(harness.CallGet)
		values, err := in.GetMany(c.ctx, []string{key, s.key()})
		d.Value = string(values[key])
		end(key, d, err)
	default:
		s.log.RandomCall(c.ctx, p.Name(), in, key, s.id, s.r, end)
	}
}

// sharesLoad reports whether a read began before the load of its value was over, and before any write had outdated that load.
func (x *loaders) sharesLoad(key string, read harness.CallRecord) bool {
	stored, _ := x.loads.Load(read.Value)
	load, isLoaded := stored.(harness.Span)
	if !isLoaded || read.Call > load.To {
		return false
	}
	return read.Call <= load.From || !slices.ContainsFunc(x.w.log.On(key), func(d harness.CallRecord) bool {
		return d.Kind != harness.CallGet && !d.Pending && load.From <= d.Ret && d.Ret <= read.Call
	})
}

func (x *loaders) probe(p *process) error { return x.w.probeOwners(p, x.on(p)[0]) }

func (x *loaders) check(*story) {}
