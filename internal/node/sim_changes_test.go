package node_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// changesWithin is the time that an Update or an Edit gets.
const changesWithin = 3 * time.Second

// maxRuns is how often the function of one Update may run. The stories do not write a key that often.
const maxRuns = 50

var errEndless = errors.New("the function has run too often")

// change makes one of the calls that read and write at once, or a plain one between them. The register
// checks them like a Read with a SetIf.
func (t *story) change() {
	a := t.node()
	if a == nil {
		return
	}
	ctx, cancel := within(changesWithin)
	defer cancel()
	d := harness.CallRecord{Client: t.client, Node: a.Name(), Call: t.log.Now()}
	var err error
	switch p := t.r.IntN(10); {
	case p < 5:
		t.rewrite(a, t.key, p >= 2, p == 4)
		return
	case p < 8:
		var v []byte
		v, err = a.changed.Get(ctx, t.key)
		d.Value = harness.Text(v, err == nil)
	case p < 9:
		d.Kind, d.Value = harness.CallSet, t.log.Next()
		err = a.changed.Set(ctx, t.key, []byte(d.Value))
	default:
		d.Kind = harness.CallDelete
		_, err = a.changed.Remove(ctx, t.key)
	}
	t.record(a, "changed/"+t.key, d, cluster.DefaultRequestTimeout, err)
}

// race lets three callers rewrite one key at once.
func (t *story) race() {
	var calls sync.WaitGroup
	for i, a := range t.several(3) {
		calls.Go(func() { t.rewrite(a, t.key, i > 0, false) })
	}
	calls.Wait()
}

// rewrite replaces a key's value with Update or Edit. With deletes, the Edit removes it.
func (t *story) rewrite(a *nodeRun, key string, edits, deletes bool) {
	ctx, cancel := within(changesWithin)
	defer cancel()
	d := harness.CallRecord{Client: t.client, Node: a.Name(), Kind: harness.CallSet, Call: t.log.Now()}
	read, runs := d, 0
	read.Kind = harness.CallGet
	if deletes {
		d.Kind = harness.CallDelete
	}
	next := func(old []byte, found bool) ([]byte, error) {
		if runs++; runs > maxRuns {
			return nil, errEndless
		}
		if read.Value = harness.Text(old, found); !deletes {
			d.Value = t.log.Next() // only that of the last run may ever be read
		}
		return []byte(d.Value), nil
	}
	var err error
	if edits {
		err = a.changed.Edit(ctx, key, func(e *cluster.Entry[[]byte]) (_ bool, err error) {
			e.Value, err = next(e.Value, e.Found)
			e.Found = !deletes
			return true, err
		})
	} else {
		_, err = a.changed.Update(ctx, key, next)
	}
	t.claim("Update ends", coherence, runs <= maxRuns, "the function for %s has run %d times", key, runs)
	// Calls that share a write see each other's values before that write. So the read lasts as long as the call.
	if read.Ret = t.log.Now(); !t.failed("an Update or an Edit", err) && !t.wasKilled(a) {
		d.After = &read
	}
	if runs > 0 {
		t.record(a, "changed/"+key, d, changesWithin, err)
	}
}

// changeAll rewrites the keys of the story change in whatever state the faults and evictions have left them.
// Every node reads each result.
func (t *story) changeAll() {
	count := 0
	for _, logged := range t.log.Keys() {
		if harness.CacheOf(logged) != "changed" {
			continue
		}
		if count++; count > 40 {
			return
		}
		key := logged[len("changed/"):]
		t.rewrite(t.node(), key, count%3 > 0, count%3 == 2)
		for _, a := range t.several(3) {
			d := harness.CallRecord{Client: t.client, Node: a.Name(), Call: t.log.Now()}
			v, err := a.changed.Get(context.Background(), key)
			d.Value = harness.Text(v, err == nil)
			t.record(a, logged, d, cluster.DefaultRequestTimeout, err)
		}
	}
}

// remove lets three callers remove one value at once.
func (t *story) remove() {
	nodes, key := t.several(4), "removed"+t.log.Next()
	if nodes == nil || t.failed("a Set", nodes[0].changed.Set(context.Background(), key, []byte(key))) {
		return
	}
	var found [3]bool
	var errs [3]error
	var calls sync.WaitGroup
	for i, a := range nodes[1:] {
		calls.Go(func() { found[i], errs[i] = a.changed.Remove(context.Background(), key) })
	}
	calls.Wait()
	count := 0
	for _, won := range found {
		if won {
			count++
		}
	}
	t.claim("no two Removes find a value", coherence, count <= 1, "they return %v for %s", found, key)
	if !t.failed("a Remove", errors.Join(errs[:]...)) && !t.plan.evicts() {
		t.claim("one Remove finds a value", survival, count > 0, "none finds %s", key)
	}
}

// wakesWithin is how long after a write a Wait may return on a cluster without faults. It is much less than
// the renewal of a parked wait, which would hide a change that was missed.
const wakesWithin = time.Second

// wait waits on one node for a key that another one sets or deletes.
func (t *story) wait() {
	nodes, key := t.several(2), "awaited"+t.log.Next()
	ctx, cancel := within(10 * time.Second)
	defer cancel()
	if nodes == nil || t.failed("a Set", nodes[0].changed.Set(ctx, key, []byte("old"))) {
		return
	}
	old, err := nodes[1].changed.Read(ctx, key)
	if err != nil {
		return
	}
	var got cluster.Item[[]byte]
	var waitErr error
	returned := make(chan struct{})
	go func() { // ends with ctx
		defer close(returned)
		got, waitErr = nodes[1].changed.Wait(ctx, key, old.Version)
	}()
	defer func() { cancel(); <-returned }()
	hasReturned := func(after time.Duration) bool {
		select {
		case <-returned:
			return waitErr == nil || certainMiss(waitErr)
		case <-time.After(after):
			return false
		}
	}
	if early := hasReturned(harness.Between(t.r, time.Millisecond, time.Second)); !t.plan.evicts() {
		t.claim("Wait waits", survival, !early, "nobody has written %s, and Wait has returned", key)
	}
	if harness.OneIn(t.r, 2) {
		err = nodes[0].changed.Set(ctx, key, []byte("new"))
	} else {
		err = nodes[0].changed.Delete(ctx, key)
	}
	if t.failed("a write", err) {
		return
	}
	woke := hasReturned(wakesWithin)
	if t.calm || t.plan.spares(harness.Span{From: t.begun - t.faultsFrom, To: t.log.Now() - t.faultsFrom}) {
		t.claim("Wait wakes", coherence, woke, "%s was written, and Wait has not returned that", key)
	}
	if woke {
		t.claim("Wait returns the change", coherence, string(got.Value) != "old", "it returns the old value of %s", key)
	}
}

// The cache "brief" keeps deletions for briefKeep. After a member has gone, versions may be ahead of the clocks by
// fenceMargin, and a deletion is then kept that much longer.
const (
	briefKeep   = time.Second
	fenceMargin = 5 * time.Second
)

// outlast deletes a key, and sets it when KeepDeleted is over. That time comes from versions, which restarts
// must not push further and further ahead.
func (t *story) outlast() {
	nodes, key := t.several(2), t.log.Next()
	if nodes == nil || t.plan.skewed || t.plan.old && t.plan.guests > 0 { // see "Mixed versions" in docs/upgrading.md
		return
	}
	if t.failed("a Delete", nodes[0].brief.Delete(context.Background(), key)) {
		return
	}
	time.Sleep(briefKeep + fenceMargin + maxClockDifference)
	if err := nodes[1].brief.Set(context.Background(), key, "new"); err == nil || errors.Is(err, cluster.ErrDeleted) {
		certain := err != nil && !errors.Is(err, cluster.ErrMaybeDeleted)
		t.claim("KeepDeleted ends", coherence, !certain, "a Set is still refused: %v", err)
	}
}

// keepOutlasting tells the story outlast until the faults are over. It is too long for a burst.
func (s *faultSim) keepOutlasting() {
	r := rand.New(rand.NewPCG(s.Seed, 22))
	for s.sleep(time.Second) {
		(&story{faultSim: s, r: r, begun: s.log.Now()}).outlast()
	}
}
