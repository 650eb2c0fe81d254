package session

import (
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// The limits of parsed: sessions, and bytes of their JSON.
const (
	maxParsed      = 20_000
	maxParsedBytes = 8 << 20
)

// parsed keeps recently read sessions, so that a hit does not parse JSON again. It needs no
// invalidation: a session is used only if the cluster has just returned the same bytes.
//
// A cluster.Cache[CachedSession] would do this by itself. But a node opens a name with only one
// type, and tools such as demo-node open every cache as bytes.
type parsed struct {
	mu       sync.Mutex // guards the other fields
	sessions *simplelru.LRU[string, CachedSession]
	bytes    int
}

func newParsed() *parsed {
	p := new(parsed)
	// NewLRU fails only for a size below 1.
	p.sessions, _ = simplelru.NewLRU(maxParsed, func(_ string, s CachedSession) { p.bytes -= len(s.from.doc) })
	return p
}

// session returns the session in doc, which must have this token. Other callers share the result.
func (p *parsed) session(token string, doc []byte) (CachedSession, error) {
	p.mu.Lock()
	known, ok := p.sessions.Get(token)
	p.mu.Unlock()
	if ok && known.from.doc == string(doc) {
		return known, nil
	}
	var s CachedSession
	if s.UnmarshalJSON(doc) != nil || s.Token != token {
		return CachedSession{}, errForeign
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sessions.Remove(token) // Add would not subtract the bytes of the older one
	p.sessions.Add(s.Token, s)
	for p.bytes += len(doc); p.bytes > maxParsedBytes; {
		p.sessions.RemoveOldest()
	}
	return s, nil
}
