package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/alexedwards/scs/v2"
	"github.com/gorilla/sessions"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/session"
)

func init() {
	writers = append(writers, writeSessions("scs", openSCS), writeSessions("gorilla", openGorilla), writeSessions("vendure", openVendure))
}

// sessionStore is a store as an application uses it. A session holds only the name of its user.
type sessionStore interface {
	logIn(ctx context.Context, user string) (cookie string, err error)
	logOut(ctx context.Context, cookie string) error
	// userOf returns "" if the cookie has no session.
	userOf(ctx context.Context, cookie string) (string, error)
	EndSessions(ctx context.Context, user string) error
}

// writeSessions leaves ada logged in. Bob logs out, and the sessions of eve are ended.
func writeSessions(name string, open func(*cluster.Node) (sessionStore, error)) func(context.Context, *cluster.Node, *manifest) error {
	return func(ctx context.Context, n *cluster.Node, m *manifest) error {
		store, err := open(n)
		if err != nil {
			return err
		}
		for _, user := range []string{"ada", "bob", "eve"} {
			m.Cookies[name+" "+user], err = store.logIn(ctx, user)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
		return errors.Join(store.logOut(ctx, m.Cookies[name+" bob"]), store.EndSessions(ctx, "eve"))
	}
}

func userIn[K comparable](values map[K]any, key K) string {
	user, _ := values[key].(string)
	return user
}

type scsSessions struct {
	*scsstore.Store
	manager *scs.SessionManager
}

func openSCS(n *cluster.Node) (sessionStore, error) {
	userOf := func(values map[string]any) string { return userIn(values, "user") }
	store, err := scsstore.New(n, scsstore.Options{User: scsstore.UserFunc(userOf), Reserve: 0.05})
	// scs.New would start a store of its own, whose goroutine never ends.
	return scsSessions{store, &scs.SessionManager{Store: store, Codec: scs.GobCodec{}, Lifetime: ttl}}, err
}

func (s scsSessions) logIn(ctx context.Context, user string) (string, error) {
	ctx, err := s.manager.Load(ctx, "")
	if err != nil {
		return "", err
	}
	s.manager.Put(ctx, "user", user)
	cookie, _, err := s.manager.Commit(ctx)
	return cookie, err
}

func (s scsSessions) logOut(ctx context.Context, cookie string) error {
	ctx, err := s.manager.Load(ctx, cookie)
	if err != nil {
		return err
	}
	return s.manager.Destroy(ctx)
}

func (s scsSessions) userOf(ctx context.Context, cookie string) (string, error) {
	ctx, err := s.manager.Load(ctx, cookie)
	if err != nil {
		return "", err
	}
	return s.manager.GetString(ctx, "user"), nil
}

type gorillaSessions struct{ *gorillastore.Store }

func openGorilla(n *cluster.Node) (sessionStore, error) {
	store, err := gorillastore.New(n, "gorilla", []byte("only these recordings use this key, and it has over 32 bytes"))
	if err != nil {
		return nil, err
	}
	store.User = func(values map[any]any) string { return userIn(values, "user") }
	return gorillaSessions{store}, nil
}

func (s gorillaSessions) read(ctx context.Context, cookie string) (*http.Request, *sessions.Session, error) {
	r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
	if cookie != "" {
		r.AddCookie(&http.Cookie{Name: "id", Value: cookie})
	}
	found, err := s.Get(r, "id")
	return r, found, err
}

func (s gorillaSessions) logIn(ctx context.Context, user string) (string, error) {
	r, found, err := s.read(ctx, "")
	if err != nil {
		return "", err
	}
	found.Values["user"] = user
	w := httptest.NewRecorder()
	if err := found.Save(r, w); err != nil {
		return "", err
	}
	return w.Result().Cookies()[0].Value, nil
}

func (s gorillaSessions) logOut(ctx context.Context, cookie string) error {
	r, found, err := s.read(ctx, cookie)
	if err != nil {
		return err
	}
	found.Options.MaxAge = -1
	return found.Save(r, httptest.NewRecorder())
}

func (s gorillaSessions) userOf(ctx context.Context, cookie string) (string, error) {
	_, found, err := s.read(ctx, cookie)
	if err != nil {
		return "", err
	}
	return userIn(found.Values, "user"), nil
}

type vendureSessions struct{ *session.Cluster }

func openVendure(n *cluster.Node) (sessionStore, error) {
	store, err := session.New(n, session.Options{TTL: ttl, Reserve: 0.05})
	return vendureSessions{store}, err
}

func (s vendureSessions) logIn(ctx context.Context, user string) (string, error) {
	token := rand.Text()
	return token, s.Store(ctx, session.CachedSession{
		ID: session.NumberID(1), Token: token, Expires: time.Now().Add(ttl),
		User: &session.CachedSessionUser{ID: session.StringID(user), Identifier: user},
	})
}

func (s vendureSessions) logOut(ctx context.Context, token string) error { return s.Delete(ctx, token) }

func (s vendureSessions) userOf(ctx context.Context, token string) (string, error) {
	found, err := s.Get(ctx, token)
	if isMiss(err) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return found.User.Identifier, nil
}

// isMiss is cluster.IsMiss, which early releases lack.
func isMiss(err error) bool {
	return errors.Is(err, cluster.ErrNotFound) && !errors.Is(err, cluster.ErrUnavailable)
}
