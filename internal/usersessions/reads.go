package usersessions

import (
	"context"
	"sync"
	"time"
)

const (
	// maxBytes bounds the reads of a store, and its queue too.
	maxBytes = 8 << 20
	// overhead is about what either needs for a session beside its token and its value.
	overhead = 256
)

// read is a session as a request has found it.
type read struct {
	value   []byte
	expires time.Time
}

// request names a request and its session. scs gives a store only the context. net/http gives each request
// its own Done channel, and contexts that only add values share it.
type request struct {
	done  <-chan struct{}
	token string
}

func (q request) runs() bool {
	select {
	case <-q.done:
		return false
	default:
		return q.done != nil
	}
}

// reads remembers what the running requests have found. So a save can tell a change that its own request
// has made from a change that another one has stored meanwhile. The zero value is ready for use.
type reads struct {
	mu    sync.Mutex // guards the fields below
	all   map[request]read
	bytes int // added since the last sweep, or kept by it
}

func (r *reads) note(ctx context.Context, token string, found read) {
	r.mu.Lock()
	defer r.mu.Unlock()
	size := overhead + len(token) + len(found.value)
	if r.all == nil || r.bytes+size > maxBytes {
		r.sweep()
	}
	r.all[request{ctx.Done(), token}] = found
	r.bytes += size
}

// sweep keeps the reads of requests that still run, as far as they fit into half of the room.
func (r *reads) sweep() {
	old := r.all
	r.all, r.bytes = make(map[request]read), 0
	for q, found := range old {
		if size := overhead + len(q.token) + len(found.value); q.runs() && r.bytes+size <= maxBytes/2 {
			r.all[q] = found
			r.bytes += size
		}
	}
}

func (r *reads) of(ctx context.Context, token string) (found read, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	found, known = r.all[request{ctx.Done(), token}]
	return found, known
}

func (r *reads) forget(ctx context.Context, token string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.all, request{ctx.Done(), token})
}
