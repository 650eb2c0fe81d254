package scsstore

import (
	"context"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/usersessions"
)

const (
	maxMisses   = 16_384 // in one generation, which then takes about 2 MB
	tokenLength = 43     // of the tokens that scs makes, and of their hashes
)

var hashOfNoToken = usersessions.Hashed("")

// misses remembers the token that each request has not found. A session whose copies are all cut off is a miss, and
// returns after the partition. But scs forgets the token after a miss, so its Destroy deletes the token "".
//
// A request is identified by the context that scs has passed to FindCtx, and has then added its session to. A miss
// outlasts that context's end, because a logout goes on if the visitor hangs up. The zero value is ready for use.
type misses struct {
	mu                sync.Mutex               // guards both generations
	current, previous map[requestctx.ID]string // "": the context has missed different tokens, so users share it
}

// note ignores a context that does not come from a request to a server of net/http, because users may share it.
func (m *misses) note(ctx context.Context, token string) {
	request, ok := requestctx.IDOf(ctx)
	if !ok || ctx.Value(http.LocalAddrContextKey) == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if earlier, known := m.lookUp(request); known && earlier != token || len(token) > tokenLength {
		token = ""
	}
	if m.current == nil || len(m.current) >= maxMisses {
		m.current, m.previous = make(map[requestctx.ID]string), m.current
	}
	m.current[request] = strings.Clone(token)
}

// tokenOf returns the token that scs has missed when it loaded the session of ctx, or "".
func (m *misses) tokenOf(ctx context.Context) string {
	loads := requestctx.ExtendedBy(ctx, reflect.TypeFor[scs.SessionManager]().PkgPath()) // one for each manager
	m.mu.Lock()
	defer m.mu.Unlock()
	var tokens []string
	for _, request := range loads {
		if token, known := m.lookUp(request); known {
			tokens = append(tokens, token)
		}
	}
	if len(slices.Compact(tokens)) != 1 { // of managers with different misses, any may be the caller
		return ""
	}
	return tokens[0]
}

// lookUp is called with mu held.
func (m *misses) lookUp(request requestctx.ID) (token string, known bool) {
	token, known = m.current[request]
	if !known {
		token, known = m.previous[request]
	}
	return token, known
}
