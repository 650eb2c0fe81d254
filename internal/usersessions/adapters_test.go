//go:build long

package usersessions_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"

	"github.com/alexedwards/scs/v2"
	"github.com/gorilla/securecookie"
	"github.com/gorilla/sessions"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/session"
)

// A session lives for idle after its last save.
const (
	cacheName = "sessions"
	idle      = 50 * time.Second
)

// store is one of the three stores on one replica, as an application uses it.
type store struct {
	ender
	// begin begins a request. Without a session it makes a new one at its save.
	begin   func(ctx context.Context, token string) (*request, error)
	logout  func(ctx context.Context, token string) error
	waitEnd func(ctx context.Context, token string) error
	// list returns the IDs of a user's sessions, and whether each is the current one.
	list func(ctx context.Context, user, current string) (map[string]bool, error)
}

type ender interface {
	EndSession(ctx context.Context, user, id string) error
	EndOtherSessions(ctx context.Context, user, current string) error
	EndSessions(ctx context.Context, user string) error
}

type request struct {
	user, cart string // that it has found
	save       func(user, cart string) (token string, err error)
	renew      func() error          // deletes the session, so that save stores it under a new token
	ctx        context.Context       // as the handler has it
	use        func(context.Context) // makes save and renew pass another context
}

// kind opens a store.
type kind func(*cluster.Node) (store, error)

var kinds = map[string]kind{"scs": openSCS(false), "gorilla": openGorilla(false), "session": openSession, "fiber2": openFiber2, "fiber3": openFiber3}

func text(v any) string {
	s, _ := v.(string)
	return s
}

func ids[S any](list []S, err error, id func(S) (string, bool)) (map[string]bool, error) {
	all := make(map[string]bool)
	for _, s := range list {
		id, current := id(s)
		all[id] = current
	}
	return all, err
}

func openSCS(alwaysWait bool) kind {
	return func(node *cluster.Node) (store, error) { return newSCS(node, alwaysWait) }
}

func newSCS(node *cluster.Node, alwaysWait bool) (store, error) {
	user := scsstore.UserFunc(func(values map[string]any) string { return text(values["user"]) })
	s, err := scsstore.New(node, scsstore.Options{Name: cacheName, User: user, AlwaysWait: alwaysWait})
	m := &scs.SessionManager{Store: s, Codec: scs.GobCodec{}, Lifetime: time.Hour, IdleTimeout: idle} // scs.New would start a goroutine
	return store{
		ender: s, logout: s.DeleteCtx, waitEnd: s.WaitEnd,
		begin: func(ctx context.Context, token string) (*request, error) {
			ctx, err := m.Load(ctx, token)
			if err != nil {
				return nil, err
			}
			return &request{
				user: m.GetString(ctx, "user"), cart: m.GetString(ctx, "cart"), ctx: ctx,
				save: func(user, cart string) (string, error) {
					m.Put(ctx, "user", user)
					m.Put(ctx, "cart", cart)
					token, _, err := m.Commit(ctx)
					return token, err
				},
				renew: func() error { return m.RenewToken(ctx) },
				use:   func(other context.Context) { ctx = other },
			}, nil
		},
		list: func(ctx context.Context, user, current string) (map[string]bool, error) {
			list, err := s.Sessions(ctx, user, current)
			return ids(list, err, func(s scsstore.Session) (string, bool) { return s.ID, s.Current })
		},
	}, err
}

func openGorilla(alwaysWait bool) kind {
	return func(node *cluster.Node) (store, error) { return newGorilla(node, alwaysWait) }
}

func newGorilla(node *cluster.Node, alwaysWait bool) (store, error) {
	key := []byte("the same key on every replica")
	s, err := gorillastore.New(node, cacheName, key)
	if err != nil {
		return store{}, err
	}
	s.Options.MaxAge, s.AlwaysWait = int(idle.Seconds()), alwaysWait
	s.User = func(values map[any]any) string { return text(values["user"]) }
	return store{
		ender: s,
		begin: func(ctx context.Context, token string) (*request, error) {
			r := httptest.NewRequestWithContext(ctx, "GET", "/", nil)
			cookie, signing := securecookie.EncodeMulti("login", token, securecookie.CodecsFromPairs(key)...)
			r.AddCookie(&http.Cookie{Name: "login", Value: cookie})
			found, err := s.Get(r, "login")
			return &request{
				user: text(found.Values["user"]), cart: text(found.Values["cart"]), ctx: r.Context(),
				save: func(user, cart string) (string, error) {
					found.Values["user"], found.Values["cart"] = user, cart
					err := found.Save(r, httptest.NewRecorder())
					return found.ID, err
				},
				renew: func() error { return s.Renew(r, found) },
				use:   func(other context.Context) { r = r.WithContext(other) },
			}, errors.Join(signing, err)
		},
		logout: func(ctx context.Context, token string) error {
			return s.Renew(new(http.Request).WithContext(ctx), &sessions.Session{ID: token})
		},
		waitEnd: func(ctx context.Context, token string) error { return s.WaitEnd(ctx, &sessions.Session{ID: token}) },
		list: func(ctx context.Context, user, current string) (map[string]bool, error) {
			list, err := s.Sessions(ctx, user, current)
			return ids(list, err, func(s gorillastore.Session) (string, bool) { return s.ID, s.Current })
		},
	}, nil
}

var shopTokens atomic.Int64

func openSession(node *cluster.Node) (store, error) {
	s, err := session.New(node, session.Options{Name: cacheName, TTL: idle})
	return store{
		ender: s, logout: s.Delete, waitEnd: s.WaitEnd,
		begin: func(ctx context.Context, token string) (*request, error) {
			r := &request{save: func(user, cart string) (string, error) {
				return token, s.Store(ctx, session.CachedSession{
					Token: token, AuthenticationStrategy: cart, User: &session.CachedSessionUser{ID: session.StringID(user)},
				})
			}}
			found, _, err := s.Lookup(ctx, token)
			switch {
			case err == nil:
				r.user, r.cart = found.User.ID.String(), found.AuthenticationStrategy
			case token == "", errors.Is(err, session.ErrNotFound) && !errors.Is(err, cluster.ErrUnavailable):
				token, err = fmt.Sprint("token", shopTokens.Add(1)), nil
			}
			return r, err
		},
		list: func(ctx context.Context, user, current string) (map[string]bool, error) {
			list, err := s.Sessions(ctx, user, current)
			return ids(list, err, func(s session.UserSession) (string, bool) { return s.ID, s.Current })
		},
	}, err
}
