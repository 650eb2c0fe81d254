package fiberstore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/peercache/peercache/internal/base/miss"
	"github.com/peercache/peercache/internal/node/formats/ends"
	"github.com/peercache/peercache/internal/usersessions"
)

// An application names a session by its ID, but Fiber gives a storage only keys. Fiber v2 takes the ID as the key.
// A key of v3 is StorageKeyPrefix, "session:", and the ID or its hash. A storage learns the prefixes from the keys
// of its sessions, so that no call depends on a setting that may be forgotten.

const (
	namespace = "session:"
	// maxPrefixes is how many key prefixes a storage supports. An ID may have two keys for each prefix, and one for
	// Fiber v2, and EndOtherSessions must be able to spare all of them.
	maxPrefixes = (ends.MaxSpared - 1) / 2
)

var errPrefixes = fmt.Errorf("the sessions have over %d values of StorageKeyPrefix: give each a Storage with its own Options.Name", maxPrefixes)

func prefixOf(key string) string { return key[:max(strings.LastIndex(key, namespace), 0)] }

// prefixes collects the values of StorageKeyPrefix that occur in the keys of stored sessions. It keeps at most
// maxPrefixes+1, which is enough to detect that there are too many.
type prefixes struct {
	known atomic.Pointer[[]string] // never nil; the slice is replaced, and never changed
}

// note records the prefix of a key. Call it only for a key that has a session, because a client can put any other key
// into its cookie.
func (p *prefixes) note(key string) {
	prefix := prefixOf(key)
	for {
		old := p.known.Load()
		list := *old
		if len(list) > maxPrefixes || slices.Contains(list, prefix) {
			return
		}
		longer := append(slices.Clip(list), strings.Clone(prefix))
		if p.known.CompareAndSwap(old, &longer) {
			return
		}
	}
}

// KeyFormat says under which key Fiber stores a session. The zero value is the default of Fiber v3.
type KeyFormat struct {
	StorageKeyPrefix string // as in session.Config
	HashStorageKeys  bool   // as in session.Config
	V2               bool   // the key is the session's ID, as in Fiber v2
}

func (f KeyFormat) keyOf(id string) string {
	if f.V2 {
		return id
	}
	if f.HashStorageKeys {
		id = usersessions.Hashed(id)
	}
	return f.StorageKeyPrefix + namespace + id
}

// LocalTokens returns a KeyGenerator for Fiber's session.Config. It gives a new session an ID that this replica owns,
// which saves messages behind a sticky load balancer: see cluster.Cache.LocalToken. With a wrong format the sessions
// still work, but need as many messages as without it.
func (s *Storage) LocalTokens(format KeyFormat) func() string {
	return func() string { return s.sessions.NewLocalToken(format.keyOf) }
}

// keysWith returns the keys that the session with this ID may have.
func keysWith(id string, prefixes ...string) []string {
	keys := []string{strings.Clone(id)}
	for _, prefix := range prefixes {
		keys = append(keys, prefix+namespace+id, prefix+namespace+usersessions.Hashed(id))
	}
	return slices.DeleteFunc(keys, func(key string) bool { return !usersessions.Possible(key) })
}

// keysOf returns the keys that the session with this ID may have, under all prefixes that the storage knows.
// It returns none for the ID "".
func (s *Storage) keysOf(ctx context.Context, id string) ([]string, error) {
	if id == "" {
		return nil, nil
	}
	if len(*s.prefixes.known.Load()) == 0 {
		if err := s.learnPrefixes(ctx, id); err != nil {
			return nil, err
		}
	}
	known := *s.prefixes.known.Load()
	if len(known) == 0 { // there are no sessions
		return keysWith(id, ""), nil
	}
	if len(known) > maxPrefixes {
		return nil, errPrefixes
	}
	return keysWith(id, known...), nil
}

// learnPrefixes discovers the key prefixes for a storage that has served no session yet. It first looks up the session
// without a prefix, because listing keys fails while a replica hangs. After a miss it samples one page of keys.
func (s *Storage) learnPrefixes(ctx context.Context, id string) error {
	for _, key := range keysWith(id, "") {
		_, err := s.sessions.Cache.Find(ctx, key)
		if err == nil {
			s.prefixes.note(key)
		}
		if !miss.Is(err) {
			return err
		}
	}
	for cursor := uint64(0); ; {
		keys, next, err := s.sessions.Cache.Core().KeysPage(ctx, cursor, 0)
		for _, key := range keys {
			s.prefixes.note(key)
		}
		if err != nil || len(keys) > 0 || next == 0 {
			return err
		}
		cursor = next
	}
}
