package session

import (
	"reflect"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/values/heapsize"
)

// CachedSession is one session as the shop caches it.
//
// A field is zero if it was absent from the JSON, or null. (An ID knows the difference.)
// The session still writes back what it read. For a session made in Go, it writes a zero
// field only if the shop always writes that field.
//
// For an unchanged session, MarshalJSON returns the bytes that UnmarshalJSON got. json.Marshal
// then removes white space, and escapes <, > and &.
type CachedSession struct {
	CacheExpiry            float64 // when this copy becomes stale, in seconds since 1970
	ID                     ID
	Token                  string
	Expires                time.Time // written in milliseconds; zero means never
	ActiveOrderID          ID
	ActiveChannelID        ID
	AuthenticationStrategy string
	User                   *CachedSessionUser // nil if nobody has signed in
	// APIType names the API for which the session was made, such as "shop" or "admin". The shop writes
	// it since Vendure 3.8, and its Admin API refuses a session of the Shop API.
	APIType string

	from origin
}

// CachedSessionUser is the user who has signed in. It keeps its JSON as CachedSession does.
type CachedSessionUser struct {
	ID                 ID
	Identifier         string
	Verified           bool
	ChannelPermissions []ChannelPermissions

	from origin
}

// ChannelPermissions is what a user may do in one channel. It keeps its JSON as
// CachedSession does.
type ChannelPermissions struct {
	ID          ID
	Token       string
	Code        string
	Permissions []string

	from origin
}

// Expired reports whether the session has ended at now. A session without Expires never ends.
func (s CachedSession) Expired(now time.Time) bool {
	return !s.Expires.IsZero() && s.Expires.Before(now)
}

// Stale reports whether the shop should read the session from its database again.
func (s CachedSession) Stale(now time.Time) bool {
	return s.CacheExpiry < float64(now.UnixMilli())/1000
}

// Clone returns a copy that can be changed without changing s.
func (s CachedSession) Clone() CachedSession {
	if s.User != nil {
		s.User = s.User.clone()
	}
	return s
}

func (u CachedSessionUser) clone() *CachedSessionUser {
	u.ChannelPermissions = slices.Clone(u.ChannelPermissions)
	for i, c := range u.ChannelPermissions {
		u.ChannelPermissions[i] = *c.clone()
	}
	return &u
}

func (c ChannelPermissions) clone() *ChannelPermissions {
	c.Permissions = slices.Clone(c.Permissions)
	return &c
}

func (s *CachedSession) fields() []field {
	return []field{
		{"cacheExpiry", &s.CacheExpiry, "a number", `0`},
		{"id", &s.ID, anID, ""},
		{"token", &s.Token, "a string", `""`},
		{"expires", (*date)(&s.Expires), "a date like 2006-01-02T15:04:05.000Z", ""},
		{"activeOrderId", &s.ActiveOrderID, anID, ""},
		{"activeChannelId", &s.ActiveChannelID, anID, ""},
		{"authenticationStrategy", &s.AuthenticationStrategy, "a string", ""},
		{"apiType", &s.APIType, "a string", ""},
		{"user", &s.User, "an object", ""},
	}
}

func (u *CachedSessionUser) fields() []field {
	return []field{
		{"id", &u.ID, anID, ""},
		{"identifier", &u.Identifier, "a string", `""`},
		{"verified", &u.Verified, "a boolean", `false`},
		{"channelPermissions", (*channels)(&u.ChannelPermissions), "a list of objects", `[]`},
	}
}

func (c *ChannelPermissions) fields() []field {
	return []field{
		{"id", &c.ID, anID, ""},
		{"token", &c.Token, "a string", `""`},
		{"code", &c.Code, "a string", `""`},
		{"permissions", &c.Permissions, "a list of strings", `[]`},
	}
}

// MarshalJSON writes the session as the shop does.
func (s CachedSession) MarshalJSON() ([]byte, error) { return s.from.marshal(&s) }

// UnmarshalJSON replaces s with the session that the shop wrote. Its error is ErrInvalid.
func (s *CachedSession) UnmarshalJSON(b []byte) error {
	var read CachedSession
	return unmarshal(b, &read, func() { read.from = origin{string(b), &read}; *s = read.Clone() })
}

// MarshalJSON writes the user as the shop does.
func (u CachedSessionUser) MarshalJSON() ([]byte, error) { return u.from.marshal(&u) }

// UnmarshalJSON replaces u with the user that the shop wrote. Its error is ErrInvalid.
func (u *CachedSessionUser) UnmarshalJSON(b []byte) error {
	var read CachedSessionUser
	return unmarshal(b, &read, func() { read.from = origin{string(b), &read}; *u = *read.clone() })
}

// MarshalJSON writes the permissions as the shop does.
func (c ChannelPermissions) MarshalJSON() ([]byte, error) { return c.from.marshal(&c) }

// UnmarshalJSON replaces c with the permissions that the shop wrote. Its error is ErrInvalid.
func (c *ChannelPermissions) UnmarshalJSON(b []byte) error {
	var read ChannelPermissions
	return unmarshal(b, &read, func() { read.from = origin{string(b), &read}; *c = *read.clone() })
}

// freeze makes a session that was just read smaller. Nobody may change it afterwards, but it may be
// cloned. So each object can stand for the private copy of itself. A private copy is its own origin too,
// so reflect.DeepEqual sees no difference.
func (s *CachedSession) freeze() {
	s.from.freeze(s)
	if u := s.User; u != nil {
		u.from.freeze(u)
		for i := range u.ChannelPermissions {
			c := &u.ChannelPermissions[i]
			c.from.freeze(c)
		}
	}
}

func (from *origin) freeze(o object) {
	if from.read != nil {
		from.read = o
	}
}

// weight returns about how many bytes of heap a frozen session takes. The private copy of each object is that object.
func (s *CachedSession) weight() int64 {
	bytes, _ := heapsize.Of(s, 0, func(part reflect.Type) bool { return part == reflect.TypeFor[object]() })
	return bytes
}
