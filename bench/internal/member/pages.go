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
	"github.com/peercache/peercache/scsstore"
)

// site serves pages through scs's middleware.
type site struct {
	manager *scs.SessionManager
	pages   http.Handler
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
	s.manager.Store, s.manager.Codec, s.manager.IdleTimeout = p.Store, scsstore.GobCodec{}, w.IdleTimeout
	s.next.Store(uint64(w.Share * len(s.draws) / w.Of))
	s.pages = s.manager.LoadAndSave(http.HandlerFunc(s.page))
	return &work{call: s.view, pages: s.pages}, w.eachOfShare(s.logIn)
}

func userOf(token string) string { return token[load.KeyLen-16:] }

func (s *site) logIn(i int) error {
	token, end := s.tokens[i], time.Now().Add(s.manager.Lifetime).UTC()
	data, err := s.manager.Codec.Encode(end, map[string]any{product.UserKey: userOf(token), "role": "customer", "csrf": token, "cart": 0})
	if err != nil {
		return err
	}
	if s.manager.IdleTimeout > 0 {
		// The last view was a minute ago, so the next one has to extend the session.
		end = time.Now().Add(s.manager.IdleTimeout - time.Minute)
	}
	return s.manager.Store.Commit(token, data, end)
}

// page shows a user's name. One view in twenty also changes the session.
func (s *site) page(w http.ResponseWriter, r *http.Request) {
	if rand.IntN(20) == 0 {
		s.manager.Put(r.Context(), "cart", rand.Int())
	}
	_, _ = io.WriteString(w, s.manager.GetString(r.Context(), product.UserKey))
}

// view gets a page without a socket.
func (s *site) view(ctx context.Context, _ *rand.Rand) (time.Time, error) {
	began := time.Now()
	ctx, cancel := context.WithCancel(ctx) // as net/http does for each request
	defer cancel()
	token := s.tokens[s.draws[s.next.Add(1)%uint64(len(s.draws))]]
	request := &http.Request{Header: cookieOf(token)}
	response := httptest.NewRecorder()
	s.pages.ServeHTTP(response, request.WithContext(ctx))
	return began, checkPage(token, response.Code, response.Body.String())
}

// cookieOf uses the name that scs gives its cookie by default.
func cookieOf(token string) http.Header { return http.Header{"Cookie": {"session=" + token}} }

func checkPage(token string, status int, page string) error {
	if status != http.StatusOK || page != userOf(token) {
		return errors.New("a page has failed, or does not show its user")
	}
	return nil
}
