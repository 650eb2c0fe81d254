package sim

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/session"
)

// sessions logs users in and out, with three session stores.
type sessions struct {
	apps[[]*sessionStore]
	w       *world
	logouts logouts // only beginLogouts begins them
}

// sessionStore is what the story needs of each store.
type sessionStore struct {
	login func(user string) (token string, err error)
	// load begins a request. The result is nil if there is no session.
	load   func(token string) (*request, error)
	endAll func(ctx context.Context, user string) error
}

// request has loaded a session.
type request struct{ save, logout func() error }

func newSessions(w *world) workload { return &sessions{w: w} }

func (x *sessions) open(p *process) { x.put(p, must(openStores(p.Node))) }

func (x *sessions) callers() []caller { return []caller{{3, 500 * time.Millisecond, x.visit}} }

// visit logs a user in, and out while a slow request has the session. Each request goes to any process.
func (x *sessions) visit(s *story) {
	user, kind := "user"+s.log.Next(), s.r.IntN(3)
	store := func() *sessionStore { return x.on(s.pick())[kind] }
	token, err := store().login(user)
	if s.failed("a login", err) {
		return
	}
	var requests [2]*request
	for i := range requests {
		requests[i], err = store().load(token)
		if s.failed("a request", err) {
			return
		}
		s.claim("a user stays logged in", intact|unevicted, requests[i] != nil, "store %d has lost the session of %s", kind, user)
		if requests[i] == nil {
			return
		}
	}
	if s.oneIn(4) {
		err = store().endAll(context.Background(), user)
	} else {
		err = requests[1].logout()
	}
	if s.failed("a logout", err) {
		return
	}
	s.sleep(time.Millisecond, time.Second)
	_ = requests[0].save() // it may report its refusal
	back, err := store().load(token)
	if !s.failed("a request", err) {
		s.claim(loggedOut, intact|rightTime, back == nil, "store %d serves the session of %s", kind, user)
	}
}

func (x *sessions) probe(p *process) error {
	x.logouts.over.Store(true)
	return x.w.quickly("a login", func(context.Context) error {
		_, err := x.on(p)[2].login("probe")
		return err
	})
}

func (x *sessions) check(s *story) { x.logouts.check(s) }

// openStores opens the three session stores.
func openStores(n *cluster.Node) ([]*sessionStore, error) {
	shop, err1 := session.New(n, session.Options{Reserve: -1, Logger: slog.New(slog.DiscardHandler)})
	ofSCS, err2 := scsstore.New(n, scsstore.Options{Reserve: -1, User: scsstore.UserFunc(func(values map[string]any) string {
		user, _ := values["user"].(string)
		return user
	})})
	gorilla, err3 := gorillastore.New(n, "gorilla", make([]byte, 32))
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	gorilla.User = func(values map[any]any) string {
		user, _ := values["user"].(string)
		return user
	}
	return []*sessionStore{shopStore(shop), scsStore(ofSCS), gorillaStore(gorilla)}, nil
}

func shopStore(store *session.Cluster) *sessionStore {
	ctx := context.Background()
	return &sessionStore{
		endAll: store.EndSessions,
		login: func(user string) (string, error) {
			token := "token of " + user
			return token, store.Store(ctx, session.CachedSession{Token: token, User: &session.CachedSessionUser{ID: session.StringID(user)}})
		},
		load: func(token string) (*request, error) {
			s, _, err := store.Lookup(ctx, token)
			if errors.Is(err, session.ErrNotFound) && !errors.Is(err, cluster.ErrUnavailable) {
				return nil, nil
			}
			s.CacheExpiry++
			return &request{func() error { return store.Store(ctx, s) }, func() error { return store.Delete(ctx, token) }}, err
		},
	}
}

func scsStore(store *scsstore.Store) *sessionStore {
	manager := &scs.SessionManager{Store: store, Codec: scs.GobCodec{}, Lifetime: time.Hour} // New would leave a goroutine
	save := func(ctx context.Context, key, value string) (string, error) {
		manager.Put(ctx, key, value)
		token, _, err := manager.Commit(ctx)
		return token, err
	}
	return &sessionStore{
		endAll: store.EndSessions,
		login: func(user string) (string, error) {
			ctx, err := manager.Load(context.Background(), "")
			if err != nil {
				return "", err
			}
			return save(ctx, "user", user)
		},
		load: func(token string) (*request, error) {
			ctx, err := manager.Load(context.Background(), token)
			if err != nil || !manager.Exists(ctx, "user") {
				return nil, err
			}
			return &request{
				save:   func() error { _, err := save(ctx, "cart", "tea"); return err },
				logout: func() error { return manager.Destroy(ctx) },
			}, nil
		},
	}
}

// gorillaStore has a cookie for its token.
func gorillaStore(store *gorillastore.Store) *sessionStore {
	const name = "login"
	return &sessionStore{
		endAll: store.EndSessions,
		login: func(user string) (string, error) {
			r, w := httptest.NewRequest("POST", "/", nil), httptest.NewRecorder()
			s, _ := store.New(r, name) // without a cookie it cannot fail
			s.Values["user"] = user
			if err := store.Save(r, w, s); err != nil {
				return "", err
			}
			return w.Result().Cookies()[0].Value, nil
		},
		load: func(token string) (*request, error) {
			r := httptest.NewRequest("GET", "/", nil)
			r.AddCookie(&http.Cookie{Name: name, Value: token})
			s, err := store.New(r, name)
			if err != nil || s.IsNew {
				return nil, err
			}
			save := func() error { return store.Save(r, httptest.NewRecorder(), s) }
			return &request{
				save:   func() error { s.Values["cart"] = "tea"; return save() },
				logout: func() error { s.Options.MaxAge = -1; return save() },
			}, nil
		},
	}
}
