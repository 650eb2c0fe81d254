package lock

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node/tasks"
)

// The replica that owns a lock's entry hears of a release first, and would win every race. So after
// one in yieldEvery of its own releases, a locker leaves that lock to the others for yieldFor.
const (
	yieldEvery = 4
	yieldFor   = 10 * time.Millisecond
)

// turns lets one call of Lock for each name talk to the cluster. The zero value works.
type turns struct {
	mu     sync.Mutex // guards byName, and the fields of its queues
	byName map[string]*queue
}

// queue has the calls of Lock for one name. It exists while it has users.
type queue struct {
	turn       chan struct{} // full while a call has the turn
	users      int           // the calls, and the yields that last
	yieldUntil time.Time
}

// use returns the queue of a name, and a function that ends this use.
func (t *turns) use(name string) (q *queue, done func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byName == nil {
		t.byName = make(map[string]*queue)
	}
	if q = t.byName[name]; q == nil {
		q = &queue{turn: make(chan struct{}, 1)}
		t.byName[name] = q
	}
	q.users++
	return q, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if q.users--; q.users == 0 {
			delete(t.byName, name)
		}
	}
}

// enter waits for the turn.
func (t *turns) enter(ctx context.Context, name string) (leave func(), err error) {
	q, done := t.use(name)
	select {
	case q.turn <- struct{}{}:
		return func() {
			<-q.turn
			done()
		}, nil
	case <-ctx.Done():
		done()
		return nil, ctx.Err()
	}
}

// releasing is told before a lock is released here.
func (t *turns) releasing(name string) {
	if rand.IntN(yieldEvery) != 0 {
		return
	}
	q, done := t.use(name)
	t.mu.Lock()
	defer t.mu.Unlock()
	q.yieldUntil = time.Now().Add(yieldFor)
	time.AfterFunc(yieldFor, done)
}

// yield waits while a lock is left to other replicas, and reports whether it was. The caller has the turn.
func (t *turns) yield(ctx context.Context, name string) bool {
	t.mu.Lock()
	left := time.Until(t.byName[name].yieldUntil)
	t.mu.Unlock()
	if left > 0 {
		tasks.Sleep(ctx, left)
	}
	return left > 0
}
