package session

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/begun"
	"github.com/peercache/peercache/internal/usersessions"
)

// UserSession is one of a user's cached sessions. It has no token.
type UserSession struct {
	// ID names the session for EndSession. It is safe to show and to log: nobody can sign in with it.
	ID      string
	Current bool // it has the token that the caller has named

	// These are from the CachedSession. DatabaseID is its ID.
	DatabaseID             ID
	Expires                time.Time
	AuthenticationStrategy string
	APIType                string
}

var errNoUser = errors.New("the user's ID is empty")

// Sessions lists the cached sessions with this user.id, the one that expires last first. The shop's
// database may have more. current is the token of the caller's session, or "". After an error there is
// no list.
func (c *Cluster) Sessions(ctx context.Context, userID, current string) ([]UserSession, error) {
	if userID == "" {
		return nil, wrap("sessions", errNoUser)
	}
	tokens, err := usersessions.Keys(ctx, c.c, userID)
	if err != nil {
		return nil, wrap("sessions", err)
	}
	found, err := c.c.GetMany(ctx, tokens)
	if err != nil {
		return nil, wrap("sessions", err)
	}
	var list []UserSession
	for token, s := range found {
		if s.Token == token && s.userID() == userID && !s.Expired(c.now()) {
			list = append(list, UserSession{usersessions.ID(token), token == current, s.ID, s.Expires, s.AuthenticationStrategy, s.APIType})
		}
	}
	slices.SortFunc(list, func(a, b UserSession) int { return b.Expires.Compare(a.Expires) })
	return list, nil
}

// EndSessions signs a user out everywhere. Delete the sessions in the database first. Once it has returned
// nil, no replica serves a session that the user had. After an error some may be left: call it again.
//
// Unlike after DeleteUser, the Set of a new sign-in is stored at once. A Set that follows a Get of its token
// may be that of a slow request. So until KeepDeleted is over it only replaces a cached session, and the shop
// reads its database for the others.
func (c *Cluster) EndSessions(ctx context.Context, userID string) error {
	return c.EndOtherSessions(ctx, userID, "")
}

// EndOtherSessions is EndSessions, but it spares the session with the token current.
func (c *Cluster) EndOtherSessions(ctx context.Context, userID, current string) error {
	others := func(token string) bool { return token != current }
	// The invalidation leaves no tombstones, so the sessions are deleted before it. They are listed again
	// after it, because one that was filled meanwhile may have lost its tag in another Set.
	err := c.end(ctx, userID, others)
	if err == nil && c.missed != nil {
		if err = c.refuseFills(ctx, userID, current); err == nil {
			err = c.end(ctx, userID, others)
		}
	}
	return wrap("end sessions", err)
}

// EndSession is Delete for the session with this UserSession.ID. It does nothing if the cache has no such
// session of the user, so id may come from a form.
func (c *Cluster) EndSession(ctx context.Context, userID, id string) error {
	return wrap("end session", c.end(ctx, userID, func(token string) bool { return usersessions.ID(token) == id }))
}

func (c *Cluster) end(ctx context.Context, userID string, ends func(token string) bool) error {
	if userID == "" {
		return errNoUser
	}
	return usersessions.End(ctx, c.c, userID, c.writeTimeout, ends)
}

// A fill is a Set of a session that is not cached, after a Get of its token. The request has missed it and
// read the database, or the session has gone since. No listing can find that session while the request is on
// its way. So a fill has a second tag, which EndSessions invalidates. KeepDeleted then refuses fills, and
// nothing else.

// fillTag returns the second tag of a user's fills. No ID in a database begins like it.
func fillTag(userID string) string { return "\x00fill:" + userID }

// noteGet remembers that a request may fill a token.
func (c *Cluster) noteGet(token string, found bool) {
	switch {
	case c.missed == nil:
	case found:
		c.held.Add(token, time.Now())
	default:
		c.missed.Add(token, time.Now())
	}
}

// put stores a session, as a fill if it is one.
func (c *Cluster) put(ctx context.Context, s *CachedSession) (err error) {
	missed := c.missed != nil && c.missed.Has(s.Token)
	if s.userID() != "" && (missed || c.held != nil && c.held.Has(s.Token)) {
		err = c.replaceOrFill(ctx, s, missed)
	} else {
		err = c.c.Set(ctx, s.Token, s, c.setOptions(s)...)
	}
	if missed && err == nil {
		c.held.Add(s.Token, time.Now())
		c.missed.Remove(s.Token)
	}
	return err
}

// replaceOrFill replaces a cached session without the tag of a fill, because an EndOtherSessions may be
// about to spare it. After a miss it must be of the same user. After a hit, a new user is a sign-in.
func (c *Cluster) replaceOrFill(ctx context.Context, s *CachedSession, missed bool) error {
	ctx, opts, cached := begun.Now(ctx), c.setOptions(s), false
	_, err := c.c.Update(ctx, s.Token, func(old *CachedSession, found bool) (*CachedSession, error) {
		if cached = found && (!missed || old.userID() == s.userID()); !cached {
			return nil, ErrNotFound
		}
		return s, nil
	}, opts...)
	if cached {
		return err
	}
	// A fill is safe after a failed read too. Unlike a SetIf, a plain Set can be repeated at the next owner.
	return c.c.Set(ctx, s.Token, s, append(opts, cluster.Tags(fillTag(s.userID())))...)
}

// refuseFills invalidates the tag of a user's fills. It first takes that tag from the session that stays.
func (c *Cluster) refuseFills(ctx context.Context, userID, spared string) error {
	if spared != "" && len(spared) <= cluster.MaxKey {
		item, err := c.c.Read(ctx, spared)
		if err == nil && item.Value.userID() == userID {
			err = c.c.SetIf(ctx, spared, item.Value, item.Version, c.setOptions(item.Value)...)
		}
		if err != nil && !isMiss(err) && !errors.Is(err, cluster.ErrChanged) { // a write that was faster has taken the tag
			return err
		}
	}
	return c.c.InvalidateTags(ctx, fillTag(userID))
}

// userID returns the tag of the session's user, or "".
func (s *CachedSession) userID() string {
	if s.User == nil {
		return ""
	}
	return s.User.ID.String()
}
