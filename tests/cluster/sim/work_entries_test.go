package sim

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// entries sets keys once and adds to counters, and claims that nothing of that is lost or left out of a listing.
type entries struct {
	apps[*entriesApp]
	w *world

	mu  sync.Mutex // guards set
	set []entry    // those whose Set has returned nil
}

type entriesApp struct {
	once   *cluster.Cache[[]byte]
	counts *cluster.Cache[int64]
}

type entry struct {
	key   string
	begun time.Duration
}

const listsAll = "Keys lists every key"

// mostEntries fit into the reserve of a full node.
const mostEntries = 1500

func newEntries(w *world) workload { return &entries{w: w} }

func (x *entries) open(p *process) {
	x.put(p, &entriesApp{
		once:   openBytes(p, "once", cluster.Options[[]byte]{Reserve: x.w.Reserve()}),
		counts: must(cluster.NewCache(p.Node, "counts", cluster.Options[int64]{})),
	})
}

func (x *entries) callers() []caller {
	return []caller{{2, 200 * time.Millisecond, x.add}, {1, 200 * time.Millisecond, x.count}, {1, 4 * time.Second, x.listSeldom}}
}

func (x *entries) confirmed() []entry {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Clip(x.set)
}

func (x *entries) add(s *story) {
	if len(x.confirmed()) >= mostEntries {
		return
	}
	p, key := s.pick(), s.log.Next()
	value := key
	if s.memory < ampleMemory { // so that entries are evicted
		value += ":" + strings.Repeat("x", smallValue*3/4)
	}
	if s.failed("a Set", x.on(p).once.Set(context.Background(), key, []byte(value))) || s.stateOf(p) == killed {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.set = append(x.set, entry{key, s.begun})
}

func (x *entries) count(s *story) {
	p, key := s.pick(), s.key()
	c := s.logged(p, "counts", harness.RequestTimeout)
	defer c.cancel()
	d := c.record(harness.CallAdd)
	d.Delta = s.log.NextAdd(key)
	var sum int64
	var err error
	if d.Delta == 0 || s.oneIn(3) {
		d.Kind, d.Delta = harness.CallGet, 0
		sum, err = x.on(p).counts.Get(c.ctx, key)
	} else {
		sum, err = cluster.Add(c.ctx, x.on(p).counts, key, d.Delta)
	}
	if err == nil {
		d.Value = strconv.FormatInt(sum, 10)
	}
	c.end(key, d, err)
}

func (x *entries) listSeldom(s *story) {
	x.list(s)
	time.Sleep(time.Second)
}

// list returns the keys that a listing has omitted.
func (x *entries) list(s *story) (omitted []string) {
	before, listed := x.confirmed(), make(map[string]bool)
	for key, err := range x.on(s.pick()).once.Keys(context.Background()) {
		if s.failed("Keys", err) {
			return nil
		}
		if listed[key] {
			s.claim("Keys lists no key twice", current, false, "it repeats %s", key)
		}
		listed[key] = true
	}
	return claimPresent(s, listsAll, before, func(key string) bool { return listed[key] })
}

// claimPresent returns the keys that are missing. The newest of them has seen the fewest faults, so it speaks for all.
func claimPresent(s *story, what string, list []entry, has func(key string) bool) (missing []string) {
	var newest entry
	for _, e := range list {
		if !has(e.key) {
			missing = append(missing, e.key)
			if e.begun > newest.begun {
				newest = e
			}
		}
	}
	s.since(newest.begun, s.used...).claim(what, intact|reserved, missing == nil, "%d of %d are missing, such as %s", len(missing), len(list), newest.key)
	return missing
}

func (x *entries) probe(p *process) error { return x.w.probeOwners(p, x.on(p).once) }

func (x *entries) check(s *story) {
	list, omitted := x.confirmed(), x.list(s)
	var keys []string
	for _, e := range list {
		keys = append(keys, e.key)
	}
	for _, p := range s.running() {
		s := s.since(s.now(), p)
		values, err := x.on(p).once.GetMany(context.Background(), keys)
		if s.failed("a GetMany", err) {
			return
		}
		has := func(key string) bool { return harness.Text(values[key], false) == key }
		missing := claimPresent(s, lost, list, has)
		s.since(0).claim("a partition loses few entries", mostKept|reserved, len(missing) <= 2+len(list)/20, "%v misses %d of %d", p, len(missing), len(list))
		// A backup may have what its owner has evicted.
		s.claim("no node serves an unlisted key", upgraded, !slices.ContainsFunc(omitted, has), "it serves some of %d", len(omitted))
	}
	x.checkCounters(s)
}

func (x *entries) checkCounters(s *story) {
	keys := s.keysOf("counts")
	sums, err := x.on(s.pick()).counts.GetMany(context.Background(), keys)
	if s.failed("a GetMany", err) {
		return
	}
	for _, key := range keys {
		history := s.log.Tail("counts/"+key, s.now(), 25)
		calls := s.log.On("counts/" + key)
		for _, d := range calls {
			if d.Kind != harness.CallAdd || d.Pending {
				continue
			}
			needs := intact | unevicted
			if mayRestartAfter(d, calls) {
				needs |= continued
			}
			s.since(d.Call).claim(lost, needs, sums[key]&d.Delta != 0, "the counter %s is %b, without %b:\n%s", key, sums[key], d.Delta, history)
		}
	}
}

// mayRestartAfter reports whether a later Add has counted without add, or has an unknown result.
func mayRestartAfter(add harness.CallRecord, calls []harness.CallRecord) bool {
	return slices.ContainsFunc(calls, func(d harness.CallRecord) bool {
		if d.Kind != harness.CallAdd || d.Ret < add.Call {
			return false
		}
		sum, err := strconv.ParseInt(d.Value, 10, 64)
		return err != nil || sum&add.Delta == 0
	})
}
