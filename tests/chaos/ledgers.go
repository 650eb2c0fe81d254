package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/peercache/peercache/tests/chaos/call"
	"github.com/peercache/peercache/tests/tools/fleet"
)

const (
	quietCalls = 200 // that fill a quiet cache
	manyTags   = 500 // invalidated in one call at each stage

	// Each stage adds sessions and caches. These limits keep an audit's requests within the client's timeout.
	auditCalls   = 200 // in one request
	auditsAtOnce = 8
)

// model makes up calls, and knows their right results: a ledger, or logins.
type model interface {
	next() call.Call
	// audit returns calls that try all that the model knows.
	audit() []call.Call
	// record judges the result of a call, and notes its effect.
	record(call.Call, call.Result) error
}

// ledgers is the workload for the program replica. Busy caches and the session stores are called
// all the time. Quiet caches are filled at one stage of an upgrade and audited at all later ones,
// so every mix of versions reads what every earlier mix has written.
type ledgers struct {
	callers
	c         *fleet.Client
	newCaches func(name string) []*ledger
	busy      []model // each belongs to its worker while that runs
	quiet     []model
}

func newLedgers(l *lab) workload {
	w := ledgersOf(l, func(name string) []*ledger { return eachKind(name, l.rng) })
	for _, store := range sessionStores {
		w.busy = append(w.busy, newLogins(store, l.rng))
	}
	return w
}

func newAllFieldsLedgers(l *lab) workload {
	return ledgersOf(l, func(name string) []*ledger {
		cache := newLedger(name+"-all-fields", true, false, l.rng)
		cache.allFields = true
		return []*ledger{cache}
	})
}

// loginsAt returns the workload with only one session store.
func loginsAt(store call.Store) func(*lab) workload {
	return func(l *lab) workload {
		w := ledgersOf(l, func(string) []*ledger { return nil })
		w.busy = append(w.busy, newLogins(store, l.rng))
		return w
	}
}

func ledgersOf(l *lab, newCaches func(name string) []*ledger) *ledgers {
	w := &ledgers{c: l.c, newCaches: newCaches}
	for _, cache := range newCaches("busy") {
		w.busy = append(w.busy, cache)
	}
	return w
}

// eachKind returns ledgers for caches with and without KeepDeleted, with and without Clears.
func eachKind(name string, rng *rand.Rand) []*ledger {
	return []*ledger{
		newLedger(name+"-plain", false, false, rng), newLedger(name+"-cleared", false, true, rng),
		newLedger(name+"-kept", true, false, rng), newLedger(name+"-kept-cleared", true, true, rng),
	}
}

func (w *ledgers) start(ctx context.Context) {
	for _, l := range w.busy {
		w.repeat(func() bool { return w.onAnyNode(ctx, l, l.next()) })
	}
}

func (w *ledgers) check(ctx context.Context) {
	fresh := w.newCaches(fmt.Sprint("quiet", len(w.quiet)))
	for _, l := range fresh {
		w.quiet = append(w.quiet, l)
		w.running.Go(func() { w.fill(ctx, l) }) // ends after its calls
	}
	w.running.Wait()
	places := make(chan struct{}, auditsAtOnce)
	for _, l := range slices.Concat(w.busy, w.quiet) {
		places <- struct{}{}
		w.running.Go(func() { // ends after its calls
			defer func() { <-places }()
			for _, n := range w.nodes {
				for calls := range slices.Chunk(l.audit(), auditCalls) {
					if !w.send(ctx, l, n, calls...) {
						return
					}
				}
			}
		})
	}
	w.running.Wait()
}

// fill makes the calls of a quiet cache. A cache with Clears gets at least one, and a plain cache
// gets a long list of invalidated tags.
func (w *ledgers) fill(ctx context.Context, l *ledger) {
	for i := range quietCalls {
		c := l.next()
		switch {
		case i != quietCalls/2:
		case l.clears:
			c = l.call(call.Clear, "")
		case !l.keep:
			c = l.call(call.Invalidate, "")
			for tag := range manyTags {
				c.Tags = append(c.Tags, fmt.Sprint("tag-", 2*tag))
			}
		}
		if !w.onAnyNode(ctx, l, c) {
			return
		}
	}
}

func (w *ledgers) onAnyNode(ctx context.Context, l model, c call.Call) bool {
	return w.onAny(func(n *fleet.Node) bool { return w.send(ctx, l, n, c) })
}

// send makes calls on a node, and reports whether all results were right.
func (w *ledgers) send(ctx context.Context, l model, n *fleet.Node, calls ...call.Call) bool {
	begin := time.Now()
	results, err := post(ctx, w.c, n, calls...)
	took := time.Since(begin)
	for i := 0; err == nil && i < len(calls); i++ {
		err = l.record(calls[i], results[i])
	}
	return w.note(n, len(calls), took, err)
}

// post has the program replica make calls, and returns a result for each.
func post(ctx context.Context, c *fleet.Client, n *fleet.Node, calls ...call.Call) (results []call.Result, err error) {
	body, err := json.Marshal(calls)
	if err != nil {
		return nil, err
	}
	r, err := c.Want(ctx, http.StatusOK, n, http.MethodPost, call.Path, body)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(r.Body, &results)
	if err == nil && len(results) != len(calls) {
		err = fmt.Errorf("%d results for %d calls", len(results), len(calls))
	}
	return results, err
}
