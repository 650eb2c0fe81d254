package fleet

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"runtime/debug"
	"slices"
	"sync"
	"time"
)

// Load calls the nodes of a cluster with many workers, and judges every answer. Each key
// has one worker. Only that worker uses the key's register.
type Load struct {
	c    *Client
	keys []register

	quit    chan struct{} // closed by Stop; nil without workers
	running sync.WaitGroup

	mu      sync.Mutex // guards the fields below
	target  *target
	results Results
	times   []time.Duration // of all calls
}

// Results count what a Load has seen.
type Results struct {
	Calls  int
	Failed int      // calls without an answer, or with an unexpected status
	Lost   int      // reads that found nothing, though the key must exist
	Wrong  int      // reads that found an old value, or one that was never written
	Notes  []string // the first few mistakes
	Causes []string // the first few failures
}

const (
	// LoadPath is the path of the cache that a Load uses.
	LoadPath = "/v1/caches/load"

	workers    = 16
	listLength = 500 // keys in one request
	maxNotes   = 8
	// readsBesideWrite is the most reads that a worker makes of a key while it writes it.
	readsBesideWrite = 3
)

// NewLoad returns a Load for a number of keys, without workers. The caller calls Use first.
func NewLoad(c *Client, keys int) *Load { return &Load{c: c, keys: make([]register, keys)} }

// Use makes workers call these nodes from now on. It returns when no call to the earlier
// nodes is left. While the network is cut, the caller passes both sides, see split.go.
func (l *Load) Use(sides ...[]*Node) {
	next := new(target)
	for _, nodes := range sides {
		next.sides = append(next.sides, slices.Clone(nodes))
	}
	l.mu.Lock()
	before := l.target
	l.target = next
	l.mu.Unlock()
	if before != nil {
		before.calls.Wait()
	}
}

// Fill writes every key that does not exist.
func (l *Load) Fill(ctx context.Context, rng *rand.Rand) {
	l.run(rng, func(w int, own *rand.Rand) { // ends after its keys, or with ctx
		for k := w; k < len(l.keys) && ctx.Err() == nil; k += workers {
			if !l.keys[k].exists() {
				l.write(ctx, own, k, false, 0)
			}
		}
	})
	l.running.Wait()
}

// Start makes rate calls a second until Stop: reads, writes and deletes of random keys.
func (l *Load) Start(ctx context.Context, rng *rand.Rand, rate int) {
	l.quit = make(chan struct{})
	l.run(rng, func(w int, own *rand.Rand) { // ends after Stop, or with ctx
		tick := time.NewTicker(time.Second * workers / time.Duration(rate))
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
			case <-l.quit:
				return
			case <-ctx.Done():
				return
			}
			k := w + workers*own.IntN((len(l.keys)-w+workers-1)/workers)
			switch dice := own.IntN(20); {
			case dice < 5:
				l.write(ctx, own, k, dice == 0, own.IntN(1+readsBesideWrite))
			default:
				l.read(ctx, own, k)
			}
		}
	})
}

// Stop ends the workers of Start, if there are any.
func (l *Load) Stop() {
	if l.quit == nil {
		return
	}
	close(l.quit)
	l.running.Wait()
	l.quit = nil
}

// run starts all workers. A panic in one counts as a wrong answer: it must not end this
// process, which has to stop the nodes.
func (l *Load) run(rng *rand.Rand, work func(w int, own *rand.Rand)) {
	for w := range workers {
		own := rand.New(rand.NewPCG(rng.Uint64(), rng.Uint64()))
		l.running.Go(func() { // ends with work
			defer func() {
				if p := recover(); p != nil {
					l.note(&l.results.Wrong, &l.results.Notes, "panic: %v\n%s", p, debug.Stack())
				}
			}()
			work(w, own)
		})
	}
}

// begin returns the target for a call. The caller calls its calls.Done after it has judged the
// answer, so that Use waits for that too.
func (l *Load) begin() *target {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.target.calls.Add(1)
	return l.target
}

// write sets or deletes a key. Until that returns, it makes up to so many reads of the key, one after another and at
// any node. None of them may go back behind an earlier one.
func (l *Load) write(ctx context.Context, rng *rand.Rand, k int, del bool, reads int) {
	t := l.begin()
	defer t.calls.Done()
	r := &l.keys[k]
	c := r.begin(del)
	method, body := http.MethodPut, valueOf(k, c.value)
	if del {
		method, body = http.MethodDelete, nil
	}
	n, confirmed := t.pick(k, rng), make(chan bool, 1)
	go func() { // ends with its call
		got, err := l.call(ctx, n, method, k, body)
		ok := err == nil && got.Status == http.StatusNoContent
		if !ok {
			l.fail(ctx, method, k, got, err)
		}
		confirmed <- ok
	}()
	r.inFlight = &c
	for i := 0; i < reads && len(confirmed) == 0; i++ {
		l.readAt(ctx, t, rng, k)
	}
	r.inFlight = nil
	if <-confirmed {
		r.done(c)
	} else {
		r.failed(c)
	}
}

func (l *Load) read(ctx context.Context, rng *rand.Rand, k int) {
	t := l.begin()
	defer t.calls.Done()
	l.readAt(ctx, t, rng, k)
}

func (l *Load) readAt(ctx context.Context, t *target, rng *rand.Rand, k int) {
	begin := time.Now()
	got, err := l.call(ctx, t.pick(k, rng), http.MethodGet, k, nil)
	switch {
	case err != nil || got.Status != http.StatusOK && got.Status != http.StatusNotFound:
		l.fail(ctx, http.MethodGet, k, got, err)
	case got.Status == http.StatusNotFound && bytes.Contains(got.Body, []byte(`"in_doubt":true`)): // below the fence
		l.fail(ctx, http.MethodGet, k, got, nil)
	case got.Status == http.StatusNotFound:
		if !t.split() { // otherwise the entry may be on the other side
			l.judge(k, nil, begin)
		}
	case !t.split() || sideOf(k) != both:
		l.judge(k, got.Body, begin)
	}
}

// call calls a node, and measures that.
func (l *Load) call(ctx context.Context, n *Node, method string, k int, body []byte) (Reply, error) {
	begin := time.Now()
	r, err := l.c.Call(ctx, n, method, LoadPath+"/"+keyOf(k), body)
	took := time.Since(begin)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.results.Calls++
	l.times = append(l.times, took)
	return r, err
}

func (l *Load) fail(ctx context.Context, method string, k int, got Reply, err error) {
	if ctx.Err() == nil {
		l.note(&l.results.Failed, &l.results.Causes, "%s %s: answered %d %.120q, error %v", method, keyOf(k), got.Status, got.Body, err)
	}
}

// judge compares the answer to a read of key k with its register. A nil value means not found.
func (l *Load) judge(k int, value []byte, begin time.Time) {
	before := l.keys[k]
	seq, err := seqOf(k, value)
	v, count := wrong, &l.results.Wrong
	if err == nil {
		v = l.keys[k].read(seq, begin)
	}
	if v == lost {
		count = &l.results.Lost
	}
	if v != right {
		l.note(count, &l.results.Notes, "%s: found change %d; last was %+v, and maybe %+v; error %v", keyOf(k), seq, before.last, before.maybe, err)
	}
}

// note counts something, and describes the first few.
func (l *Load) note(count *int, list *[]string, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*count++
	if len(*list) < maxNotes {
		*list = append(*list, time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
	}
}

// Check reads every key on a node and judges the answers. It returns how many keys exist.
// The caller has called Stop.
func (l *Load) Check(ctx context.Context, n *Node) (exist int) {
	Must(l.list(ctx, n, func(k int, value []byte, begin time.Time) {
		l.judge(k, value, begin)
		if value != nil {
			exist++
		}
	}))
	return exist
}

// list calls each with every key and its value on a node.
func (l *Load) list(ctx context.Context, n *Node, each func(k int, value []byte, begin time.Time)) error {
	return l.listFirst(ctx, n, len(l.keys), each)
}

// listFirst is list for the first so many keys.
func (l *Load) listFirst(ctx context.Context, n *Node, count int, each func(k int, value []byte, begin time.Time)) error {
	for from := 0; from < count; from += listLength {
		var keys []string
		for k := from; k < min(from+listLength, count); k++ {
			keys = append(keys, keyOf(k))
		}
		list, err := json.Marshal(keys)
		if err != nil {
			return err
		}
		begin := time.Now()
		var got map[string][]byte
		if err := l.c.read(ctx, n, http.MethodPost, LoadPath, list, &got); err != nil {
			return err
		}
		for i, key := range keys {
			each(from+i, got[key], begin)
		}
		l.mu.Lock()
		l.results.Calls++
		l.mu.Unlock()
	}
	return nil
}

// Results returns the results so far.
func (l *Load) Results() Results {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.results
}

// Quantile returns the time within which a part q of all calls returned.
func (l *Load) Quantile(q float64) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.times) == 0 {
		return 0
	}
	slices.Sort(l.times)
	return l.times[min(len(l.times)-1, int(q*float64(len(l.times))))]
}
