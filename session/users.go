package session

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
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
// Unlike after DeleteUser, the Set of a new sign-in is stored at once. A Set that follows a miss of its token
// may be that of a slow request. So it is not stored until KeepDeleted is over, and the shop reads its
// database meanwhile.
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

// A fill is a Set that follows a miss of its token: the request has read the database in between. No
// listing can find that session while the request is on its way. So a fill has a second tag, which
// EndSessions invalidates. KeepDeleted then refuses fills, and nothing else.

// fillTag returns the second tag of a user's fills. No ID in a database begins like it.
func fillTag(userID string) string { return "\x00fill:" + userID }

// noteMiss remembers that a request may fill a token.
func (c *Cluster) noteMiss(token string) {
	if c.missed != nil {
		c.missed.Add(token, time.Now())
	}
}

// put stores a session, as a fill if it is one.
func (c *Cluster) put(ctx context.Context, s *CachedSession) (err error) {
	missed := c.missed != nil && c.missed.Has(s.Token)
	if missed && s.userID() != "" {
		err = c.fill(ctx, s)
	} else {
		err = c.c.Set(ctx, s.Token, s, c.setOptions(s)...)
	}
	if missed && err == nil {
		c.missed.Remove(s.Token)
	}
	return err
}

// fill stores a session with the tag of a fill. If another request was faster, it replaces the session
// without that tag, because an EndOtherSessions may be about to spare it.
func (c *Cluster) fill(ctx context.Context, s *CachedSession) error {
	if c.writeTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.writeTimeout)
		defer cancel()
	}
	opts := c.setOptions(s)
	asFill := append(slices.Clip(opts), cluster.Tags(fillTag(s.userID())))
	err := c.c.SetIf(ctx, s.Token, s, cluster.Version{}, asFill...)
	if errors.Is(err, cluster.ErrUnavailable) && c.writeTimeout > 0 && ctx.Err() == nil { // unlike a Set, it is not sent to the next owner
		err = c.c.SetIf(ctx, s.Token, s, cluster.Version{}, asFill...)
	}
	if !errors.Is(err, cluster.ErrChanged) {
		return err
	}
	if err := c.replace(ctx, s, opts); !isMiss(err) {
		return err
	}
	return c.c.Set(ctx, s.Token, s, asFill...)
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

// replace stores a session if the cache has one with its token and its user. Otherwise it returns ErrNotFound.
func (c *Cluster) replace(ctx context.Context, s *CachedSession, opts []cluster.SetOption) error {
	_, err := c.c.Update(ctx, s.Token, func(old *CachedSession, found bool) (*CachedSession, error) {
		if !found || old.userID() != s.userID() {
			return nil, ErrNotFound
		}
		return s, nil
	}, opts...)
	return err
}

// userID returns the tag of the session's user, or "".
func (s *CachedSession) userID() string {
	if s.User == nil {
		return ""
	}
	return s.User.ID.String()
}
