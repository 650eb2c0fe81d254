package protocol

import (
	"slices"

	"github.com/peercache/peercache/cache"
)

// The other side of a partition may end a user's sessions while this side goes on saving one of them. That session then
// has a later version than the end, just like a new login. To tell the two apart, such a save keeps the time of the session's
// first version, as a second tag. A tag passes through backups and data folders, and nobody invalidates this one.
// hidden.go has its form.

// withLoginTag returns the tags of a value that replaces old.
func (s *history) withLoginTag(c *WriteCall, old *cache.Entry) []uint64 {
	mayBeSession := c.Keep > 0 || c.If.Kind != Always // no store saves in a way that could undo a logout
	getsFirstTag := hasValue(old) && len(old.Tags) == 0
	savesAgain := mayBeSession && len(c.Tags) == 1 && (getsFirstTag || slices.Contains(old.Tags, c.Tags[0]))
	if !savesAgain || s.shared.Ends == nil || !s.shared.Ends.MayLack() {
		return c.Tags
	}
	return []uint64{c.Tags[0], c.Tags[0] ^ loggedInBy(old)>>counterBits}
}

// loggedInBy returns a version by which a session has belonged to its user.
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

// MayHaveLoginTag is for a caller that has only the tags of an entry.
func MayHaveLoginTag(tags []uint64) bool {
	return hasLoginTag(&cache.Entry{Tags: tags, Version: 1 << 62})
}

// hasTags reports whether a write with these tags may have stored e.
func hasTags(e *cache.Entry, tags []uint64) bool {
	return slices.Equal(e.Tags, tags) || hasLoginTag(e) && slices.Equal(e.Tags[:1], tags)
}
