package usersessions

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// maxBytes bounds the reads of a store, and its queue too.
	maxBytes = 8 << 20
	// overhead is about what either needs for a session beside its token and its value.
	overhead = 256
)

// read is a session as a request has found it. The zero read is none.
type read struct {
	value   []byte
	expires time.Time
}

// request is a request that has found a session. scs gives a store only the context. net/http gives each request
// its own Done channel, and contexts that only add values share it. A context without one names no request.
type request struct {
	done  <-chan struct{}
	found read // zero once the request has stored a change
}

func (q request) ended() bool {
	select {
	case <-q.done:
		return true
	default:
		return false
	}
}

// reads remembers what the running requests have found. So a save can tell a change that its own request
// has made from a change that another one has stored meanwhile. The zero value is ready for use.
type reads struct {
	mu    sync.Mutex           // guards the fields below
	all   map[string][]request // by token
	bytes int                  // added since the last sweep, or kept by it
}

func (r *reads) note(ctx context.Context, token string, found read) {
	done := ctx.Done()
	if done == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil || r.bytes+found.size(token) > maxBytes {
		r.sweep()
	}
	others := slices.DeleteFunc(r.all[token], func(q request) bool { return q.done == done || q.ended() })
	r.all[strings.Clone(token)] = append(others, request{done, found})
	r.bytes += found.size(token)
}

func (r read) size(token string) int { return overhead + len(token) + len(r.value) }

// sweep keeps the reads of requests that still run, as far as they fit into half of the room.
func (r *reads) sweep() {
	old := r.all
	r.all, r.bytes = make(map[string][]request), 0
	for token, requests := range old {
		for _, q := range requests {
			if size := q.found.size(token); !q.ended() && r.bytes+size <= maxBytes/2 {
				r.all[token] = append(r.all[token], q)
				r.bytes += size
			}
		}
	}
}

// lookUp returns the request of a context, or nil. The caller holds mu.
func (r *reads) lookUp(ctx context.Context, token string) *request {
	requests, done := r.all[token], ctx.Done()
	if i := slices.IndexFunc(requests, func(q request) bool { return q.done == done }); i >= 0 {
		return &requests[i]
	}
	return nil
}

func (r *reads) of(ctx context.Context, token string) (found read, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if q := r.lookUp(ctx, token); q != nil {
		found = q.found
	}
	return found, found.value != nil
}

// forget forgets what a request has found, and reports whether it knows the request.
func (r *reads) forget(ctx context.Context, token string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	q := r.lookUp(ctx, token)
	if q != nil {
		q.found = read{}
	}
	return q != nil
}

// forgetAll forgets what all requests have found of a session.
func (r *reads) forgetAll(token string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.all, token)
}
