package sim

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster"
)

const loggedOut = "a user stays logged out"

// logouts plays a race that brings sessions back without KeepDeleted. A request finds no session in the cache and
// loads it from the database, the user logs out, and the request stores the session.
type logouts struct {
	users         sync.WaitGroup
	tokens        [100][]string // of each user
	over, refused atomic.Bool
}

func sessionsOn(p *process) *cluster.Cache[[]byte] {
	return openBytes(p, "raced", cluster.Options[[]byte]{KeepDeleted: time.Minute})
}

func (w *world) beginLogouts(step) error {
	l := &workOf[*sessions](w).logouts
	for user := range l.tokens {
		s := w.storyOf("sessions")
		l.users.Go(func() {
			for !l.over.Load() && w.life.Err() == nil {
				token := w.log.Next()
				l.tokens[user] = append(l.tokens[user], token)
				l.race(s.since(s.now()), token)
			}
		})
	}
	return nil
}

func (l *logouts) race(s *story, token string) {
	c, query := sessionsOn(s.pick()), time.Duration(s.r.IntN(4000))*time.Microsecond
	if s.oneIn(10) {
		query *= 5000 // up to 20 s, in which members change
	}
	var ended atomic.Bool // in the database
	var request sync.WaitGroup
	request.Go(func() {
		if _, err := c.Get(s.life, token); ended.Load() || !errors.Is(err, cluster.ErrNotFound) {
			return
		}
		time.Sleep(query)
		if errors.Is(c.Set(s.life, token, []byte("a session"), cluster.Tags(token)), cluster.ErrDeleted) {
			l.refused.Store(true)
		}
	})
	time.Sleep(time.Duration(s.r.IntN(3000)) * time.Microsecond)
	ended.Store(true)
	logout := (*cluster.Cache[[]byte]).Delete
	if s.oneIn(10) { // everywhere
		logout = (*cluster.Cache[[]byte]).InvalidateTags
	}
	done := await(time.Minute, func() bool {
		p := s.pick()
		return logout(sessionsOn(p), s.life, token) == nil && s.stateOf(p) != killed
	})
	s.claim(callsSucceed, always, done, "a logout keeps failing")
	look := func(p *process) {
		_, err := sessionsOn(p).Get(s.life, token)
		s.since(s.begun, p).claim(loggedOut, intact|rightTime, err != nil, "the session %s is served", token)
	}
	look(s.pick())
	request.Wait()
	for _, p := range s.all(takesCalls) {
		look(p)
	}
}

// check reads all sessions once more, because a Set that has failed may have landed later.
func (l *logouts) check(s *story) {
	l.users.Wait()
	if l.tokens[0] == nil {
		return
	}
	s.claim("a late Set is refused", always, l.refused.Load(), "none was")
	for _, p := range s.running() {
		for _, tokens := range l.tokens {
			found, err := sessionsOn(p).GetMany(context.Background(), tokens)
			s.failed("a GetMany", err)
			s.since(0, p).claim(loggedOut, intact|rightTime, len(found) == 0, "%d sessions are served", len(found))
		}
	}
}
