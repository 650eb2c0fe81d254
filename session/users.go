package session

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/usersessions"
)

// UserSession is one of a user's cached sessions. It has no token.
type UserSession struct {
	// ID names the session for EndSession. It is safe to show and to log: nobody can sign in with it.
	ID      string
	Current bool // this is the session whose token was passed to Sessions as current

	// These fields are copied from the CachedSession. DatabaseID is CachedSession.ID.
	DatabaseID             ID
	Expires                time.Time
	AuthenticationStrategy string
	APIType                string
}

// Sessions lists the cached sessions with this user.id, the one that expires last first. The shop's
// database may have more. current is the token of the caller's session, or "". After an error there is
// no list.
func (c *Cluster) Sessions(ctx context.Context, userID, current string) ([]UserSession, error) {
	found, err := c.kept.List(ctx, userID)
	var list []UserSession
	for _, l := range found {
		if s := l.Value; s.Token == l.Token && s.userID() == userID && !s.Expired(c.now()) {
			list = append(list, UserSession{usersessions.ID(l.Token), l.Token == current, s.ID, s.Expires, s.AuthenticationStrategy, s.APIType})
		}
	}
	slices.SortFunc(list, func(a, b UserSession) int { return b.Expires.Compare(a.Expires) })
	return list, wrap("sessions", err)
}

// EndSessions signs a user out everywhere. Delete the sessions in the database first. Once it has returned
// nil, no replica serves a session that the user had. After an error some may be left: call it again.
//
// Unlike after DeleteUser, the Set of a new sign-in is stored at once. But a Set that follows a Get of the same token may
// come from a slow request. Until KeepDeleted has passed, such a Set can only replace a session that is still cached,
// and the shop reads the user's uncached sessions from its database.
func (c *Cluster) EndSessions(ctx context.Context, userID string) error {
	return c.EndOtherSessions(ctx, userID, "")
}

// EndOtherSessions is EndSessions, but it spares the session with the token current.
func (c *Cluster) EndOtherSessions(ctx context.Context, userID, current string) error {
	leaseErr := c.removeLeases(ctx)
	return wrap("end sessions", cmp.Or(c.kept.EndOthers(ctx, userID, current), leaseErr))
}

// EndSession is Delete for the session with this UserSession.ID. It ends no session of another user, so
// id may come from a form. Whatever id is, it removes the leases of all sessions that the shop is loading, which
// are then read from the database once more.
func (c *Cluster) EndSession(ctx context.Context, userID, id string) error {
	leaseErr := c.removeLeases(ctx)
	return wrap("end session", cmp.Or(c.kept.EndOne(ctx, userID, id), leaseErr))
}

// userID returns the tag of the session's user, or "".
func (s *CachedSession) userID() string {
	if s.User == nil {
		return ""
	}
	return s.User.ID.String()
}
