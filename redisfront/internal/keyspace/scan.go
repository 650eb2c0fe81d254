package keyspace

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/redis/glob"
)

// A cursor has the index of a space above a cursor of its cache. So it is below 2^53, and a
// client may keep it in a float64.
const cacheCursorBits = 48

// ErrCursor says that Scan has not returned this cursor.
var ErrCursor = errors.New("invalid cursor")

// MaxMatching is how long Scan may compare the keys of a page with a pattern that backtracks. As in a unit,
// a key counts as maxStep at most, so a pause of the process cannot use that time up.
const MaxMatching = 5 * time.Second

// ErrSlowPattern says that Scan has exceeded MaxMatching.
var ErrSlowPattern = errors.New("the pattern takes too long")

// Scan looks at about count keys, and returns those that match. A nil pattern matches all. The
// first cursor is 0, and the last page returns 0.
func (d Database) Scan(ctx context.Context, cursor uint64, pattern []byte, count int) (keys [][]byte, next uint64, err error) {
	index, at := cursor>>cacheCursorBits, cursor%(1<<cacheCursorBits)
	if index >= uint64(len(d)) {
		return nil, 0, ErrCursor
	}
	prefix, left := glob.Prefix(pattern), MaxMatching
	for ; index < uint64(len(d)); index, at = index+1, 0 {
		s := d[index]
		if !d.mayHave(s, prefix) {
			continue
		}
		if count <= 0 {
			return keys, index << cacheCursorBits, nil
		}
		page, next, err := s.Cache.KeysPage(ctx, at, count)
		if err != nil {
			return nil, 0, err
		}
		if keys, err = d.appendMatches(ctx, keys, s, page, pattern, &left); err != nil {
			return nil, 0, err
		}
		if count -= len(page); next != 0 {
			return keys, index<<cacheCursorBits | next, nil
		}
	}
	return keys, 0, nil
}

// appendMatches appends the keys of a space's page that match, and takes its time off *left.
func (d Database) appendMatches(ctx context.Context, keys [][]byte, s *Space, page []string, pattern []byte, left *time.Duration) ([][]byte, error) {
	began := time.Now()
	var before time.Duration
	for _, inner := range page {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		// Go code may have stored a key that no client can name, because a longer prefix hides it.
		if key := s.outer(inner); d.Find(key) == s && (pattern == nil || glob.Match(pattern, key)) {
			keys = append(keys, key)
		}
		after := time.Since(began)
		*left -= min(after-before, maxStep)
		before = after
		if *left <= 0 {
			return nil, ErrSlowPattern
		}
	}
	return keys, nil
}

// mayHave reports whether a space can have keys that begin with the prefix.
func (d Database) mayHave(s *Space, prefix []byte) bool {
	return s == d.Find(prefix) || len(s.Prefix) > len(prefix) && bytes.HasPrefix([]byte(s.Prefix), prefix)
}

// Purge deletes the keys of a space for which old returns true.
func (d Database) Purge(ctx context.Context, s *Space, old func(key []byte) bool) error {
	for cursor := uint64(0); ; {
		page, next, err := s.Cache.KeysPage(ctx, cursor, 0)
		if err != nil {
			return err
		}
		page = slices.DeleteFunc(page, func(inner string) bool {
			key := s.outer(inner)
			return d.Find(key) != s || !old(key)
		})
		if len(page) > 0 {
			err = s.Core().Delete(ctx, page...)
		}
		if cursor = next; err != nil || next == 0 {
			return err
		}
	}
}
