package member

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/product"
)

// site serves pages through scs's middleware, without a socket.
type site struct {
	manager *scs.SessionManager
	tokens  []string
	draws   []uint32
	next    atomic.Uint64
}

// newPages logs this process's share of the users in, and returns their page views.
func newPages(p *product.Part, w Work) (*work, error) {
	if p.Store == nil {
		return nil, errNone
	}
	s := &site{manager: scs.New(), tokens: load.Keys(0, w.Keys), draws: w.draws()}
	s.manager.Store, s.manager.IdleTimeout = p.Store, w.IdleTimeout
	s.next.Store(uint64(w.Share * len(s.draws) / w.Of))
	return &work{call: s.view}, w.eachOfShare(s.logIn)
}

func userOf(token string) string { return token[load.KeyLen-16:] }

func (s *site) logIn(i int) error {
	token, end := s.tokens[i], time.Now().Add(s.manager.Lifetime).UTC()
	data, err := s.manager.Codec.Encode(end, map[string]any{"user": userOf(token), "role": "customer", "csrf": token, "cart": 0})
	if err != nil {
		return err
	}
	if s.manager.IdleTimeout > 0 {
		// The last view was a minute ago, so the next one has to extend the session.
		end = time.Now().Add(s.manager.IdleTimeout - time.Minute)
	}
	return s.manager.Store.Commit(token, data, end)
}

// view shows a user's name. One view in twenty also changes the session.
func (s *site) view(ctx context.Context, rnd *rand.Rand) (time.Time, error) {
	began := time.Now()
	ctx, cancel := context.WithCancel(ctx) // as net/http does for each request
	defer cancel()
	token := s.tokens[s.draws[s.next.Add(1)%uint64(len(s.draws))]]
	request := &http.Request{Header: http.Header{"Cookie": {s.manager.Cookie.Name + "=" + token}}}
	response := httptest.NewRecorder()
	page := func(w http.ResponseWriter, r *http.Request) {
		if rnd.IntN(20) == 0 {
			s.manager.Put(r.Context(), "cart", rnd.Int())
		}
		_, _ = io.WriteString(w, s.manager.GetString(r.Context(), "user"))
	}
	s.manager.LoadAndSave(http.HandlerFunc(page)).ServeHTTP(response, request.WithContext(ctx))
	if response.Code != http.StatusOK || response.Body.String() != userOf(token) {
		return began, errors.New("a page has failed, or does not show its user")
	}
	return began, nil
}
