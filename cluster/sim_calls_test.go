package cluster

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

	"github.com/peercache/peercache/cluster/internal/slots"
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
	r := rand.New(rand.NewPCG(s.seed, 14))
	var moments []time.Duration
	for _, k := range s.plan.faults {
		moments = append(moments, k.at, k.at+k.lasts)
	}
	total := s.plan.lasts - s.faultsFrom
	var list []burst
	for i := range s.plan.bursts {
		b := burst{at: time.Duration(r.Int64N(int64(total))), lasts: burstFor}
		if i%2 == 0 && len(moments) > 0 {
			b.at = moments[r.IntN(len(moments))] + between(r, time.Millisecond, 6*time.Second)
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
	r := rand.New(rand.NewPCG(s.seed, 100+uint64(id)))
	for num, b := range bursts {
		wait := s.faultsFrom + b.at + time.Duration(r.IntN(100))*time.Millisecond - s.log.now()
		select {
		case <-s.over:
			return
		case <-time.After(max(wait, 0)):
		}
		for begun := s.log.now(); s.log.now()-begun < b.lasts && (b.atFault || r.IntN(24) > 0); {
			call(id, b, num, r)
			pause := 50 * time.Microsecond
			if b.atFault {
				pause = 10 * time.Millisecond
			}
			time.Sleep(between(r, pause, 60*time.Millisecond))
		}
	}
}

// pick returns a random node whose application can make calls. The process must not be frozen,
// and the node may have left just now.
func (s *faultSim) pick(r *rand.Rand) *nodeRun {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	now := s.log.now()
	var can []*nodeRun
	for _, a := range s.runs {
		if !a.frozen && (a.killed == forEver && !a.left || a.left && now < a.leftAt+callAfterLeave) {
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
	what, pad, short := r.IntN(1000), r.IntN(30<<10), between(r, 5*time.Millisecond, 500*time.Millisecond)
	limited := oneIn(r, 6)
	if a == nil {
		return
	}
	ctx, limit := context.Background(), DefaultRequestTimeout
	if limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, short)
		defer cancel()
		limit = short
	} else if what%10 == 0 && what < 580 {
		limit = loadsWithin
	}
	d := callRecord{client: id, node: a.Name(), call: s.log.now()}
	cache, name := a.c, "c/"
	if what%10 == 0 {
		cache, name = a.loading, "fill/"
	}
	off := a.authority.FencedOff()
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
			d.client += 100 * i
			d.value = text(values[key], values[key] != nil)
			if cache == a.c {
				s.checkFenced(a, off, d, err)
			}
			s.record(a, name+key, d, limit, err)
		}
		return
	case what < 580:
		got, d.err = cache.Get(ctx, key)
		d.value = text(got, d.err == nil)
	case what < 850:
		d.kind, d.value = callSet, s.log.next()
		value := d.value
		if s.plan.padded && oneIn(r, 4) {
			value += ":" + strings.Repeat("x", pad)
		}
		d.err = cache.Set(ctx, key, []byte(value))
	case what < 991:
		d.kind = callDelete
		d.err = cache.Delete(ctx, key)
	default:
		d.kind = callClear
		d.err = cache.Clear(ctx)
	}
	if cache == a.c || d.kind != callGet {
		s.checkFenced(a, off, d, d.err)
	}
	s.record(a, name+key, d, limit, d.err)
	if d.kind == callSet && d.err == nil && oneIn(r, 2) { // another node reads it at once
		if b := s.pick(r); b != nil && b != a {
			d := callRecord{client: id, node: b.Name(), call: s.log.now()}
			got, err := b.c.Get(context.Background(), key)
			d.value = text(got, err == nil)
			s.record(b, "c/"+key, d, DefaultRequestTimeout, err)
		}
	}
}

// callAfterLeave reads from a node that has left, as an application may do that has not noticed
// it. Other nodes write these keys meanwhile.
func (s *faultSim) callAfterLeave(a *nodeRun, r *rand.Rand) {
	const client = 99
	for _, key := range s.log.recent("c") {
		living := s.living()
		if len(living) == 0 {
			return
		}
		o := living[r.IntN(len(living))]
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		d := callRecord{client: client, node: o.Name(), kind: callSet, value: s.log.next(), call: s.log.now()}
		err := o.c.Set(ctx, key, []byte(d.value))
		s.record(o, "c/"+key, d, 100*time.Millisecond, err)
		d = callRecord{client: client, node: a.Name(), call: s.log.now()}
		got, err := a.c.Get(ctx, key)
		d.value = text(got, err == nil)
		s.record(a, "c/"+key, d, 100*time.Millisecond, err)
		cancel()
	}
}

// setBeforeFreeze sets a few keys at a node that will be frozen, in a cache that nobody clears.
func (s *faultSim) setBeforeFreeze(a *nodeRun) (keys []string) {
	const client, count = 98, 8
	for range count {
		key := "stop" + s.log.next()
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
	d := callRecord{client: client, node: a.Name(), kind: callSet, value: s.log.next(), call: s.log.now()}
	s.record(a, "keep/"+key, d, briefly, a.keep.Set(ctx, key, []byte(d.value)))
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
				d := callRecord{client: client + len(keys)*round + i, node: a.Name(), call: s.log.now()}
				got, err := a.keep.Get(ctx, key)
				d.value = text(got, err == nil)
				s.record(a, "keep/"+key, d, briefly, err)
			})
		}
		time.Sleep(briefly / 2)
	}
	calls.Wait()
}

// checkFenced checks a call on a node that had no quorum all the while: a read finds nothing, a
// write is refused, and both return at once.
func (s *faultSim) checkFenced(a *nodeRun, off bool, d callRecord, err error) {
	if !off || !a.authority.FencedOff() || errors.Is(err, ErrClosed) {
		return
	}
	faultTotals.add("calls without a quorum", 1)
	wrong := d.value != "" || err != nil && !errors.Is(err, ErrNotFound)
	if d.kind != callGet {
		wrong = !errors.Is(err, ErrUnavailable)
	}
	if took := s.log.now() - d.call; wrong || took > 0 {
		s.broken("P4", "without a quorum a %v at %s at %v took %v and returned %q, %v", d.kind, a.Name(), d.call, took, d.value, err)
	}
}

// slack is how late a call may return, because a node's timers are not exact.
const slack = 4 * slots.TickEvery

// record adds a call to the log, and checks that it returned in time.
func (s *faultSim) record(a *nodeRun, key string, d callRecord, limit time.Duration, err error) {
	d.ret = s.log.now()
	d.ended(err)
	s.stateMu.Lock()
	killed := a.killed <= d.ret
	wasFrozen := a.wasFrozen(span{d.call, d.ret})
	s.stateMu.Unlock()
	if killed {
		d.pending = true // its caller is gone
	}
	if took := d.ret - d.call; took > limit+slack && !killed && !wasFrozen {
		s.broken("P4", "a %v at %s at %v took %v, want %v at most: %v", d.kind, a.Name(), d.call, took, limit, err)
	}
	if d.kind == callGet && (killed || s.loads.fresh(d.value, d.call)) {
		return
	}
	if in := cacheOf(key); d.kind == callSet && (in == "fill" || in == "fresh") {
		d.tags |= tagsOf(d.value)
	}
	s.log.add(key, d)
}
