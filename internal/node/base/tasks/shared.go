package tasks

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"
)

// Shared lets callers share the runs of a function for a key. A caller never gets the result of
// a run that began before its call: that run may have read what was overwritten since. So there
// is at most one run in flight for a key, and one that waits for its end.
type Shared struct {
	flight, next singleflight.Group

	mu      sync.Mutex        // guards leaders, and who joins next
	leaders map[string]leader // of the runs that wait
}

// leader is the caller whose function a run uses.
type leader struct {
	deadline time.Time // zero: none
	f        func() (any, error)
}

// Share returns the result of a run. That uses the function of the caller with the most time, because a loader may end
// with its call. f may begin and go on after ctx has ended.
func Share[T any](ctx context.Context, s *Shared, key string, f func() (T, error)) (T, error) {
	deadline, _ := ctx.Deadline()
	result := s.join(key, leader{deadline, func() (any, error) { return f() }})
	select {
	case r := <-result:
		v, _ := r.Val.(T)
		return v, r.Err
	case <-ctx.Done():
		var none T
		return none, ctx.Err()
	}
}

// join adds a caller to the next run.
func (s *Shared) join(key string, l leader) <-chan singleflight.Result {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaders == nil {
		s.leaders = make(map[string]leader)
	}
	old, hasLeader := s.leaders[key]
	if !hasLeader || l.deadline.IsZero() || !old.deadline.IsZero() && l.deadline.After(old.deadline) {
		s.leaders[key] = l
	}
	return s.next.DoChan(key, func() (v any, err error) {
		for began := false; !began; { // waits for the end of the run in flight
			v, err, _ = s.flight.Do(key, func() (any, error) {
				began = true
				return s.begin(key).f()
			})
		}
		return v, err
	})
}

// begin returns the leader of the next run. Callers that arrive from now on share another run.
func (s *Shared) begin(key string) leader {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.leaders[key]
	delete(s.leaders, key)
	s.next.Forget(key)
	return l
}
