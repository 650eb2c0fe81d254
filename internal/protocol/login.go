package protocol

import (
	"slices"

	"github.com/peercache/peercache/cache"
)

// The other side of a partition may end a user's sessions while this side keeps saving one of them. That session then
// has a later version than the logout, just like a new login. To tell the two apart, such a save keeps the time of the
// session's first version in a second tag, the login tag. A tag is used because backups and snapshots preserve tags,
// and nobody invalidates this one. hidden.go describes its encoding.

// withLoginTag returns the tags for a value that replaces old. If it may be a session that is saved again while a
// member is silent or missing, they include a tag that records the time of the login.
func (s *history) withLoginTag(c *WriteCall, old *cache.Entry) []uint64 {
	// A session store uses Keep or a condition, because any other write could undo a logout.
	mayBeSession := c.Keep > 0 || c.If.Kind != Always
	getsFirstTag := hasValue(old) && len(old.Tags) == 0
	savesAgain := mayBeSession && len(c.Tags) == 1 && (getsFirstTag || slices.Contains(old.Tags, c.Tags[0]))
	if !savesAgain || s.shared.Ends == nil || !s.shared.Ends.MayLack() {
		return c.Tags
	}
	return []uint64{c.Tags[0], c.Tags[0] ^ loggedInBy(old)>>counterBits}
}

// loggedInBy returns a version by which the session in e was already logged in. It comes from the entry's login tag, if
// there is one, and otherwise is the entry's own version.
func loggedInBy(e *cache.Entry) uint64 {
	if !hasLoginTag(e) {
		return e.Version
	}
	millis := e.Tags[0] ^ e.Tags[1]
	return min(e.Version, (millis+1)<<counterBits-1)
}

func hasLoginTag(e *cache.Entry) bool {
	return len(e.Tags) == 2 && e.Tags[0]^e.Tags[1] <= e.Version>>counterBits
}

// MayHaveLoginTag reports whether the second of an entry's tags may be a login tag, which the owner adds to record a
// session's time of login. It is for a caller that does not know the entry's version.
func MayHaveLoginTag(tags []uint64) bool {
	return hasLoginTag(&cache.Entry{Tags: tags, Version: 1 << 62})
}

// hasTags reports whether a write with these tags may have stored e.
func hasTags(e *cache.Entry, tags []uint64) bool {
	return slices.Equal(e.Tags, tags) || hasLoginTag(e) && slices.Equal(e.Tags[:1], tags)
}
