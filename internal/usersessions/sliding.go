package usersessions

import (
	"bytes"
	"context"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/node/operations/typedcache"
	"github.com/peercache/peercache/internal/node/requests/failure"
)

const (
	// minLeft is the time that a session must have left, so that a save in the background outlasts a failover.
	minLeft = 30 * time.Second
	// sameEnd is how far an end may be off. It travels as a time to live, and cookies count whole seconds.
	sameEnd = time.Second
)

// Sliding is a Store whose saves do not wait if they only postpone the end of a session.
type Sliding struct {
	*Store[[]byte]
	// CookieKey is the key of a value that describes the cookie. A merge takes it from the request, which sets that cookie.
	CookieKey any
	// Format is that of the sessions. The default is Gob.
	Format Format

	equal      func(a, b []byte) bool
	alwaysWait *bool
	reads      reads
	queue      queue
}

// Find is Store.Find. It remembers what the request has found.
func (s *Sliding) Find(ctx context.Context, token string) (item typedcache.Item[[]byte], found bool, err error) {
	if item, found, err = s.Store.Find(ctx, token, nil); found && !*s.alwaysWait {
		s.reads.note(ctx, token, read{item.Value, item.Expires})
	}
	return item, found, err
}

// Hold is Store.Hold, for a session that a request has got without Find.
func (s *Sliding) Hold(ctx context.Context, token string) {
	s.reads.forget(ctx, token)
	s.Store.Hold(token)
}

// Save is Store.Save, but it may return before the session has its later end. A save may be a logout, so it
// goes on when its request has ended, within the cache's own timeouts.
func (s *Sliding) Save(request context.Context, w Save[[]byte]) error {
	ctx := context.WithoutCancel(request)
	if !*s.alwaysWait && (w.Found || s.tokens.of(w.Token).held) {
		if p, ok := s.onlyPostpones(request, &w); ok {
			return s.postpone(ctx, &w, p)
		}
	}
	if w.Base != nil {
		return s.saveFromBase(ctx, w)
	}
	if !s.reads.forget(request, w.Token) { // any request may have derived this context, and may undo the change later
		s.reads.forgetAll(w.Token)
	}
	return s.Store.Save(ctx, w)
}

// readBefore returns what the request of a save has found, unless it has stored a change since.
func (s *Sliding) readBefore(ctx context.Context, w *Save[[]byte]) (before read, known bool) {
	if w.Base == nil {
		return s.reads.of(ctx, w.Token)
	}
	return read{value: w.Base.Value, expires: w.Base.Expires}, w.Base.Token == w.Token && w.Base.hasVersion()
}

// postpone takes the result of onlyPostpones. If the queue refuses it, the request waits, and still loses against a newer save.
func (s *Sliding) postpone(ctx context.Context, w *Save[[]byte], p *postponement) error {
	if w.Base != nil && !w.Base.hasVersion() {
		w.Base.Value, w.Base.later = w.Value, nil
	}
	if p != nil && !s.queue.add(p) {
		return s.Cache.Core().CountGivenUp(s.queue.write(ctx, p))
	}
	s.Cache.Core().CountPostponed()
	return nil
}

// onlyPostpones reports whether a save only postpones the end of a session. The postponement is nil if no write is needed.
func (s *Sliding) onlyPostpones(request context.Context, w *Save[[]byte]) (*postponement, bool) {
	end := time.Now().Add(w.TTL)
	only := func(r read) bool {
		return time.Until(r.expires) > minLeft && r.expires.Sub(end) < sameEnd && (bytes.Equal(r.value, w.Value) || s.equal(r.value, w.Value))
	}
	before, known := s.readBefore(request, w)
	if known && !only(before) || s.queue.hasOtherLife(w.Token, w.TTL, end) {
		return nil, false
	}
	// The session may have gone during the request, and the caller must hear that. This read usually sends nothing.
	now, err := s.Cache.Read(failure.WithRetries(context.WithoutCancel(request)), w.Token)
	switch {
	case err != nil, !known && !only(read{now.Value, now.Expires}):
		return nil, false
	case known && (!bytes.Equal(now.Value, before.value) || before.expires.Sub(now.Expires) > sameEnd):
		return nil, true // another request has changed the session, and given it an end
	case now.Expires.Sub(end) >= sameEnd: // it shortens what was postponed during the request
		return nil, false
	case end.Sub(now.Expires) < w.TTL/100:
		return nil, true
	}
	tag := s.options(&Save[[]byte]{User: w.User, Tagged: w.Tagged})
	return &postponement{token: strings.Clone(w.Token), from: now, to: end, ttl: w.TTL, tag: tag}, true
}
