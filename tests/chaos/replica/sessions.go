package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/session"
	"github.com/peercache/peercache/tests/chaos/call"
)

// shop has one session store of each kind. A session holds one text.
type shop struct {
	scs     *scs.SessionManager
	gorilla *gorillastore.Store
	vendure *session.Cluster
	fiber   visitFunc
}

// visitFunc serves a request with one store. It returns the text that the session had, and the cookie of a Set.
type visitFunc func(context.Context, call.Call) (text, cookie string, err error)

func newShop(node *cluster.Node, cookieKey []byte, users bool) (*shop, error) {
	var options scsstore.Options
	if users {
		if err := setField(&options, "User", textIsUser{}); err != nil {
			return nil, err
		}
	}
	s := &shop{scs: scs.New()}
	var errs [4]error
	s.scs.Store, errs[0] = scsstore.New(node, options)
	s.gorilla, errs[1] = gorillastore.New(node, "gorilla", cookieKey)
	s.vendure, errs[2] = session.New(node, session.Options{})
	if newer.openFiber != nil {
		s.fiber, errs[3] = newer.openFiber(node)
	}
	return s, errors.Join(errs[:]...)
}

type textIsUser struct{}

func (textIsUser) UserOf(values map[string]any) string {
	user, _ := values["text"].(string)
	return user
}

func (s *shop) endSessions(ctx context.Context, user string) error {
	store, ok := s.scs.Store.(interface {
		EndSessions(ctx context.Context, user string) error
	})
	if !ok {
		return errors.New("this version has no EndSessions")
	}
	return store.EndSessions(ctx, user)
}

// visit serves one request of a user: it reads the session, and then does what c.Op says.
func (s *shop) visit(ctx context.Context, c call.Call, r *call.Result) (err error) {
	var text string
	switch c.Store {
	case call.SCS:
		text, r.Cookie, err = s.visitSCS(ctx, c)
	case call.Gorilla:
		text, r.Cookie, err = s.visitGorilla(ctx, c)
	case call.Vendure:
		text, r.Cookie, err = s.visitVendure(ctx, c)
	case call.Fiber:
		text, r.Cookie, err = s.fiber(ctx, c)
	default:
		err = fmt.Errorf("there is no store %q", c.Store)
	}
	if text != "" {
		r.Found = []byte(text)
	}
	return err
}

func (s *shop) visitSCS(ctx context.Context, c call.Call) (text, cookie string, err error) {
	if ctx, err = s.scs.Load(ctx, c.Key); err != nil {
		return "", "", err
	}
	text = s.scs.GetString(ctx, "text")
	switch c.Op {
	case call.Set:
		s.scs.Put(ctx, "text", c.Value.Text)
		cookie, _, err = s.scs.Commit(ctx)
	case call.Delete:
		err = s.scs.Destroy(ctx)
	}
	return text, cookie, err
}

func (s *shop) visitGorilla(ctx context.Context, c call.Call) (text, cookie string, err error) {
	r, w := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil), httptest.NewRecorder()
	if c.Key != "" {
		r.AddCookie(&http.Cookie{Name: "id", Value: c.Key})
	}
	found, err := s.gorilla.Get(r, "id")
	if err != nil {
		return "", "", err
	}
	text, _ = found.Values["text"].(string)
	switch c.Op {
	case call.Set:
		found.Values["text"] = c.Value.Text
		err = found.Save(r, w)
	case call.Delete:
		found.Options.MaxAge = -1
		err = found.Save(r, w)
	}
	for _, set := range w.Result().Cookies() {
		cookie = set.Value
	}
	return text, cookie, err
}

// visitVendure gives each session a user of its own, and signs out with DeleteUser, which uses a tag.
func (s *shop) visitVendure(ctx context.Context, c call.Call) (text, token string, err error) {
	token = cmp.Or(c.Key, rand.Text())
	found, _, err := s.vendure.Lookup(ctx, token)
	if err != nil && !isMiss(err) {
		return "", "", err
	}
	if found.User != nil {
		text = found.User.Identifier
	}
	switch c.Op {
	case call.Set:
		return text, token, s.vendure.Store(ctx, session.CachedSession{
			ID: session.NumberID(1), Token: token, Expires: time.Now().Add(call.TTL),
			User: &session.CachedSessionUser{ID: session.StringID(token), Identifier: c.Value.Text},
		})
	case call.Delete:
		return text, "", s.vendure.DeleteUser(ctx, token)
	}
	return text, "", nil
}
