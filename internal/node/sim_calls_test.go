package node_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

// burst is a time in which all clients make calls.
type burst struct {
	at      time.Duration
	lasts   time.Duration
	atFault bool // it begins just before a fault begins or ends
	fault   int  // which fault that is; its two bursts use the same keys
}

// A burst at a fault lasts until a silent node is taken for dead and its slots are served by
// others.
const (
	burstFor       = 3 * time.Second
	atFaultFor     = 5 * time.Second
	atFaultBefore  = 400 * time.Millisecond
	maxAtFaults    = 5 // faults with such bursts
	callAfterLeave = time.Second
)

// bursts chooses the bursts. Some come when a fault begins or ends, some soon after that, and the
// others at any time.
func (s *faultSim) bursts() []burst {
	r := rand.New(rand.NewPCG(s.Seed, 14))
	var moments []time.Duration
	for _, k := range s.plan.faults {
		moments = append(moments, k.at, k.at+k.lasts)
	}
	total := s.plan.lasts - s.faultsFrom
	var list []burst
	for i := range s.plan.bursts {
		b := burst{at: time.Duration(r.Int64N(int64(total))), lasts: burstFor}
		if i%2 == 0 && len(moments) > 0 {
			b.at = moments[r.IntN(len(moments))] + harness.Between(r, time.Millisecond, 6*time.Second)
		}
		list = append(list, b)
	}
	for _, i := range r.Perm(len(s.plan.faults))[:min(len(s.plan.faults), maxAtFaults)] {
		for _, at := range moments[2*i : 2*i+2] {
			list = append(list, burst{at: max(at-atFaultBefore, 0), lasts: atFaultFor, atFault: true, fault: i})
		}
	}
	for i := range list {
		list[i].at = min(list[i].at, total)
	}
	slices.SortStableFunc(list, func(a, b burst) int { return cmp.Compare(a.at, b.at) })
	return list
}

// calls makes a client's random calls.
func (s *faultSim) calls(id int, bursts []burst, call func(id int, b burst, num int, r *rand.Rand)) {
	r := rand.New(rand.NewPCG(s.Seed, 100+uint64(id)))
	for num, b := range bursts {
		wait := s.faultsFrom + b.at + time.Duration(r.IntN(100))*time.Millisecond - s.log.Now()
		select {
		case <-s.over:
			return
		case <-time.After(max(wait, 0)):
		}
		for begun := s.log.Now(); s.log.Now()-begun < b.lasts && (b.atFault || r.IntN(24) > 0); {
			call(id, b, num, r)
			pause := 50 * time.Microsecond
			if b.atFault {
				pause = 10 * time.Millisecond
			}
			time.Sleep(harness.Between(r, pause, 60*time.Millisecond))
		}
	}
}

// pick returns a random node whose application can make calls. The process must not be frozen,
// and the node may have left just now.
func (s *faultSim) pick(r *rand.Rand) *nodeRun {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	now := s.log.Now()
	can := s.guestRuns()
	for _, a := range s.runs {
		if !a.frozen && (a.killed == harness.ForEver && !a.left || a.left && now < a.leftAt+callAfterLeave) {
			can = append(can, a)
		}
	}
	if len(can) == 0 {
		return nil
	}
	return can[r.IntN(len(can))]
}

// randomKey returns one of the few hot keys of this or an earlier burst, a warm key, or one of
// many cold keys.
func (s *faultSim) randomKey(b burst, num int, r *rand.Rand) string {
	switch p := r.IntN(100); {
	case b.atFault && p < 90:
		return fmt.Sprintf("fault%d/%d", r.IntN(4), b.fault)
	case p < 60:
		return fmt.Sprintf("hot%d/%d", r.IntN(3), max(num-[]int{0, 0, 0, 1, 1, 2}[r.IntN(6)], 0))
	case p < 85:
		return fmt.Sprintf("warm%d/%d", r.IntN(12), num/12)
	}
	return fmt.Sprint("cold", r.IntN(300))
}

// loadsWithin is how long a read may take that has a loader and no deadline. The loader takes 64 ms
// at most, but another one may have to lose its turn first.
const loadsWithin = 4 * time.Second

// call makes a random call.
func (s *faultSim) call(id int, b burst, num int, r *rand.Rand) {
	a := s.pick(r)
	key, key2 := s.randomKey(b, num, r), s.randomKey(b, num, r)
	what, pad, short := r.IntN(1000), r.IntN(30<<10), harness.Between(r, 5*time.Millisecond, 500*time.Millisecond)
	limited := harness.OneIn(r, 6)
	if a == nil {
		return
	}
	ctx, limit := context.Background(), cluster.DefaultRequestTimeout
	if limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, short)
		defer cancel()
		limit = short
	} else if what%10 == 0 && what < 580 {
		limit = loadsWithin
	}
	d := harness.CallRecord{Client: id, Node: a.Name(), Call: s.log.Now()}
	cache, name := a.C, "c/"
	if what%10 == 0 {
		cache, name = a.loading, "fill/"
	}
	off := node.Of(a).Inside().Authority.FencedOff()
	var got []byte
	switch {
	case what < 80:
		keys := []string{key, key2}
		values, err := cache.GetMany(ctx, keys)
		if key == key2 {
			keys = keys[:1]
		}
		for i, key := range keys { // two clients, because these are two operations
			d := d
			d.Client += 100 * i
			d.Value = harness.Text(values[key], values[key] != nil)
			if cache == a.C {
				s.checkFenced(a, off, d, err)
			}
			s.record(a, name+key, d, limit, err)
		}
		return
	case what < 580:
		got, d.Err = cache.Get(ctx, key)
		d.Value = harness.Text(got, d.Err == nil)
	case what < 850:
		d.Kind, d.Value = harness.CallSet, s.log.Next()
		value := d.Value
		if s.plan.padded && harness.OneIn(r, 4) {
			value += ":" + strings.Repeat("x", pad)
		}
		d.Err = cache.Set(ctx, key, []byte(value))
	case what < 991:
		d.Kind = harness.CallDelete
		d.Err = cache.Delete(ctx, key)
	default:
		d.Kind = harness.CallClear
		d.Err = cache.Clear(ctx)
	}
	if cache == a.C || d.Kind != harness.CallGet {
		s.checkFenced(a, off, d, d.Err)
	}
	s.record(a, name+key, d, limit, d.Err)
	if d.Kind == harness.CallSet && d.Err == nil && harness.OneIn(r, 2) { // another node reads it at once
		if b := s.pick(r); b != nil && b != a {
			d := harness.CallRecord{Client: id, Node: b.Name(), Call: s.log.Now()}
			got, err := b.C.Get(context.Background(), key)
			d.Value = harness.Text(got, err == nil)
			s.record(b, "c/"+key, d, cluster.DefaultRequestTimeout, err)
		}
	}
}

// callAfterLeave reads from a node that has left, as an application may do that has not noticed
// it. Other nodes write these keys meanwhile.
func (s *faultSim) callAfterLeave(a *nodeRun, r *rand.Rand) {
	const client = 99
	for _, key := range s.log.Recent("c") {
		living := s.living()
		if len(living) == 0 {
			return
		}
		o := living[r.IntN(len(living))]
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		d := harness.CallRecord{Client: client, Node: o.Name(), Kind: harness.CallSet, Value: s.log.Next(), Call: s.log.Now()}
		err := o.C.Set(ctx, key, []byte(d.Value))
		s.record(o, "c/"+key, d, 100*time.Millisecond, err)
		d = harness.CallRecord{Client: client, Node: a.Name(), Call: s.log.Now()}
		got, err := a.C.Get(ctx, key)
		d.Value = harness.Text(got, err == nil)
		s.record(a, "c/"+key, d, 100*time.Millisecond, err)
		cancel()
	}
}

// setBeforeFreeze sets a few keys at a node that will be frozen, in a cache that nobody clears.
func (s *faultSim) setBeforeFreeze(a *nodeRun) (keys []string) {
	const client, count = 98, 8
	for range count {
		key := "stop" + s.log.Next()
		keys = append(keys, key)
		s.setBriefly(a, client, key)
	}
	return keys
}

// setWhileFrozen sets the same keys at other nodes.
func (s *faultSim) setWhileFrozen(keys []string, r *rand.Rand) {
	const client = 97
	for _, key := range keys {
		if o := s.pick(r); o != nil {
			s.setBriefly(o, client, key)
		}
	}
}

const briefly = 50 * time.Millisecond

func (s *faultSim) setBriefly(a *nodeRun, client int, key string) {
	ctx, cancel := context.WithTimeout(context.Background(), briefly)
	defer cancel()
	d := harness.CallRecord{Client: client, Node: a.Name(), Kind: harness.CallSet, Value: s.log.Next(), Call: s.log.Now()}
	s.record(a, "keep/"+key, d, briefly, a.Keep.Set(ctx, key, []byte(d.Value)))
}

// getAfterThaw reads the keys at the node that was frozen, again and again.
func (s *faultSim) getAfterThaw(a *nodeRun, keys []string) {
	const client, rounds = 300, 8
	var calls sync.WaitGroup
	for round := range rounds {
		for i, key := range keys {
			calls.Go(func() { // ends with the call
				ctx, cancel := context.WithTimeout(context.Background(), briefly)
				defer cancel()
				d := harness.CallRecord{Client: client + len(keys)*round + i, Node: a.Name(), Call: s.log.Now()}
				got, err := a.Keep.Get(ctx, key)
				d.Value = harness.Text(got, err == nil)
				s.record(a, "keep/"+key, d, briefly, err)
			})
		}
		time.Sleep(briefly / 2)
	}
	calls.Wait()
}

// checkFenced checks a call on a node that had no quorum all the while: a read finds nothing, a
// write is refused, and both return at once.
func (s *faultSim) checkFenced(a *nodeRun, off bool, d harness.CallRecord, err error) {
	if !off || !node.Of(a).Inside().Authority.FencedOff() || errors.Is(err, cluster.ErrClosed) {
		return
	}
	harness.FaultTotals.Add("calls without a quorum", 1)
	wrong := d.Value != "" || err != nil && !errors.Is(err, cluster.ErrNotFound)
	if d.Kind != harness.CallGet {
		wrong = !errors.Is(err, cluster.ErrUnavailable)
	}
	if took := s.log.Now() - d.Call; wrong || took > 0 {
		s.broken("P4", "without a quorum a %v at %s at %v took %v and returned %q, %v", d.Kind, a.Name(), d.Call, took, d.Value, err)
	}
}

// record adds a call to the log, and checks that it returned in time.
func (s *faultSim) record(a *nodeRun, key string, d harness.CallRecord, limit time.Duration, err error) {
	d.Ret = s.log.Now()
	d.Ended(err)
	s.stateMu.Lock()
	killed := a.killed <= d.Ret
	wasFrozen := a.wasFrozen(harness.Span{From: d.Call, To: d.Ret})
	s.stateMu.Unlock()
	if killed {
		d.Pending = true // its caller is gone
	}
	if took := d.Ret - d.Call; took > limit+harness.Slack && !killed && !wasFrozen {
		s.broken("P4", "a %v at %s at %v took %v, want %v at most: %v", d.Kind, a.Name(), d.Call, took, limit, err)
	}
	if d.Kind == harness.CallGet && (killed || s.loads.fresh(d.Value, d.Call)) {
		return
	}
	if in := harness.CacheOf(key); d.Kind == harness.CallSet && (in == "fill" || in == "fresh") {
		d.Tags |= tagsOf(d.Value)
	}
	s.log.Add(key, d)
}
