package session

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// DefaultSize is the size of the shop's own in-memory cache.
const DefaultSize = 1000

// InMemory is a Strategy in the memory of one process. When it is full, it evicts the least
// recently used session. It does not fail. Unlike a Cluster, it does not remember deletes.
type InMemory struct {
	mu       sync.Mutex
	sessions *simplelru.LRU[string, CachedSession] // guarded by mu
}

var _ Strategy = (*InMemory)(nil)

// NewInMemory returns an InMemory for up to size sessions.
func NewInMemory(size int) (*InMemory, error) {
	lru, err := simplelru.NewLRU[string, CachedSession](size, nil)
	if err != nil {
		return nil, fmt.Errorf("session: size is %d: it must be at least 1", size)
	}
	return &InMemory{sessions: lru}, nil
}

// Set stores a copy of the session.
func (m *InMemory) Set(_ context.Context, s CachedSession) error {
	if s.Token == "" {
		return ErrNoToken
	}
	s = s.Clone()
	copyStrings(&s)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sessions.Add(s.Token, s)
	return nil
}

// copyStrings replaces the strings of a clone by copies. Those of Fiber change with the next request.
func copyStrings(o object) {
	for _, f := range o.fields() {
		switch v := f.value.(type) {
		case *string:
			*v = strings.Clone(*v)
		case *ID:
			v.text = strings.Clone(v.text)
		case *[]string:
			for i, s := range *v {
				(*v)[i] = strings.Clone(s)
			}
		case **CachedSessionUser:
			if *v != nil {
				copyStrings(*v)
			}
		case *channels:
			for i := range *v {
				copyStrings(&(*v)[i])
			}
		}
	}
}

// Get returns a copy of the session with this token.
func (m *InMemory) Get(_ context.Context, token string) (CachedSession, error) {
	if token == "" {
		return CachedSession{}, ErrNoToken
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s, ok := m.sessions.Get(token)
	if ok && s.Expired(time.Now()) {
		m.sessions.Remove(token)
		ok = false
	}
	if !ok {
		return CachedSession{}, ErrNotFound
	}
	return s.Clone(), nil
}

// Delete removes the session with this token.
func (m *InMemory) Delete(_ context.Context, token string) error {
	if token == "" {
		return ErrNoToken
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sessions.Remove(token)
	return nil
}

// Clear removes all sessions.
func (m *InMemory) Clear(context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sessions.Purge()
	return nil
}
