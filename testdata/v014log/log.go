// Package v014log has the rate limiter's log of release v0.14.0, unchanged, so that tests can share logs with it.
package v014log

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/peercache/peercache/cluster"
)

// A key's entry is a log of the calls that have passed, in groups, the oldest first.
//
// The log has no time of day, because the hosts' clocks may differ. Its times count back from the entry's expiry, which
// nodes pass on as a duration. Each such step makes the expiry a little later, so calls count longer and never shorter.
// These delays would add up if every call moved the expiry, so it moves only twice in a window.
//
// Empty groups pad the log to a fixed size, because a full cache may refuse a value that grows.

const (
	maxGroups = 16
	groupSize = 12 // bytes: 8 for the time from its end to the expiry, and 4 for its calls
)

var errNoLog = errors.New("the cache has a value that no limiter has written: use it for nothing else")

// group is a run of calls, which all count for as long as the last of them.
type group struct {
	ends  time.Time
	calls int
}

// verdict is a Result with a point in time.
type verdict struct {
	allowed   bool
	remaining int
	next      time.Time // when a call can pass again, if none remains
}

// admit decides on a call. If it passes, admit adds it to the entry.
func admit(e *cluster.Entry[[]byte], now time.Time, limit int, per time.Duration) (verdict, error) {
	if e.Found && (e.Expires.IsZero() || len(e.Value)%groupSize != 0 || len(e.Value) > maxGroups*groupSize) {
		return verdict{}, errNoLog
	}
	groups := make([]group, 0, maxGroups)
	counted := 0
	for b := e.Value; len(b) > 0; b = b[groupSize:] {
		beforeExpiry := time.Duration(binary.BigEndian.Uint64(b))
		g := group{ends: e.Expires.Add(-beforeExpiry), calls: int(binary.BigEndian.Uint32(b[8:]))}
		if g.calls > 0 && g.ends.After(now) {
			groups = append(groups, g)
			counted += g.calls
		}
	}

	v := verdict{allowed: counted < limit}
	if v.allowed {
		groups = addCall(groups, now.Add(per), limit)
		counted++
		store(e, groups, limit, per)
	}
	v.remaining = max(limit-counted, 0)
	for i := 0; counted >= limit; i++ { // several groups must end if a deploy has lowered the limit
		v.next = groups[i].ends
		counted -= groups[i].calls
	}
	return v, nil
}

// addCall adds a call that counts until ends.
func addCall(groups []group, ends time.Time, limit int) []group {
	if len(groups) == 0 {
		return append(groups, group{ends: ends, calls: 1})
	}
	last := &groups[len(groups)-1]
	if last.ends.After(ends) {
		ends = last.ends
	}
	callsPerGroup := (limit-1)/maxGroups + 1
	if last.calls >= callsPerGroup && len(groups) < maxGroups {
		return append(groups, group{ends: ends, calls: 1})
	}
	last.ends = ends
	last.calls++
	return groups
}

// store encodes the groups. The entry outlives them, so that a key which has had to wait keeps its place in a full cache.
func store(e *cluster.Entry[[]byte], groups []group, limit int, per time.Duration) {
	ends := groups[len(groups)-1].ends
	if !e.Found || e.Expires.Before(ends.Add(per/2)) {
		e.Expires = ends.Add(per)
	}
	e.Found = true
	e.Value = make([]byte, min(limit, maxGroups)*groupSize) // each group has a call, so they fit
	for i, g := range groups {
		b := e.Value[i*groupSize:]
		binary.BigEndian.PutUint64(b, uint64(e.Expires.Sub(g.ends)))
		binary.BigEndian.PutUint32(b[8:], uint32(g.calls))
	}
}

// Admit is what a call of that release does to an entry.
func Admit(e *cluster.Entry[[]byte], now time.Time, limit int, per time.Duration) (allowed bool, remaining int, err error) {
	v, err := admit(e, now, limit, per)
	return v.allowed, v.remaining, err
}
