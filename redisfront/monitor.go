package redisfront

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/symptoms"
)

const (
	// monitorEvery is how often the monitor looks at the connections and the patterns.
	monitorEvery = time.Second
	// stallAfter is how long a client may leave its output unread before that is trouble.
	stallAfter = 2 * time.Second
)

// monitor looks for the trouble that causes no error: clients that do not read, patterns that match no key, and lost logins.
type monitor struct {
	cancel  context.CancelFunc
	running sync.WaitGroup
	remove  func() // takes the server's symptoms off the dashboard
}

func (s *Server) startMonitor() {
	m := &s.monitor
	m.remove = symptoms.Of(s.node).Add(s.report)
	ctx, cancel := context.WithCancel(context.Background())
	m.cancel = cancel
	// Two goroutines, because a member that hangs delays the check of the patterns.
	m.running.Go(func() {
		s.repeat(ctx, func() {
			s.closeForgotten()
			s.logStalls()
		})
	})
	if len(s.patterns) > 0 {
		m.running.Go(func() {
			s.repeat(ctx, func() {
				s.checkMatches(ctx)
				s.checkRenewals(ctx)
			})
		})
	}
}

// repeat ends with ctx, or with the server's node.
func (s *Server) repeat(ctx context.Context, check func()) {
	ticker := node.Of(s.node).Parts().Tasks.Beat.NewTicker(monitorEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.agreement.ended:
			return
		case <-ticker.C:
			check()
		}
	}
}

func (m *monitor) close() {
	m.remove()
	m.cancel()
	m.running.Wait()
}

// report appends the server's symptoms.
func (s *Server) report(r *symptoms.Report) {
	now := time.Now()
	r.Stalled = append(r.Stalled, s.stalls()...)
	r.Closed = append(r.Closed, s.closings.recent(now)...)
	r.Unmatched = append(r.Unmatched, s.matches.unmatched()...)
	r.Rewritten = append(r.Rewritten, s.rewrites.recent(now)...)
	if last := s.stopped.Load(); last != nil && now.Sub(last.at) < symptoms.Kept {
		r.Stopped = append(r.Stopped, symptoms.Script{SHA: last.sha, Reason: last.reason, Age: now.Sub(last.at)})
	}
	agreed := s.agreement.reading.Load()
	r.PatternsDiffer, r.PatternsConflict = agreed.difference, agreed.conflict
}

func (s *Server) allConns() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.conns))
}

// stalledFor returns how long the client has not read, or 0 if that is no trouble. Any goroutine may call it.
func (c *conn) stalledFor() time.Duration {
	unread, unchanged := c.outbox.Waiting()
	if !c.subscribed.Load() { // it may send a whole pipeline before it reads
		unread = unchanged
	}
	if unread < stallAfter {
		return 0
	}
	return unread
}

// stalls sums up the subscribers that do not read now, and the other clients.
func (s *Server) stalls() []symptoms.Stall {
	list := []symptoms.Stall{{Subscribers: true}, {}}
	for _, c := range s.allConns() {
		stalled := c.stalledFor()
		if stalled == 0 {
			continue
		}
		sum := &list[1]
		if c.subscribed.Load() {
			sum = &list[0]
		}
		sum.Count++
		if stalled > sum.For {
			sum.Client, sum.For = c.label(), stalled
		}
	}
	return slices.DeleteFunc(list, func(sum symptoms.Stall) bool { return sum.Count == 0 })
}

// logStalls logs when a client stops reading, and when it goes on.
func (s *Server) logStalls() {
	for _, c := range s.allConns() {
		stalled := c.stalledFor() > 0
		if stalled == c.stallLogged {
			continue
		}
		c.stallLogged = stalled
		switch {
		case stalled && c.subscribed.Load():
			s.log.Warn("redisfront: a subscriber does not read its messages", "client", c.label())
		case stalled:
			s.log.Warn("redisfront: a client does not read its replies", "client", c.label())
		case c.outbox.Err() == nil:
			s.log.Info("redisfront: a client reads again", "client", c.label())
		}
	}
}
