package scsstore

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/internal/usersessions"
)

// site has a store whose sessions are all cut off.
type site struct {
	testing.TB
	store   *Store
	manager *scs.SessionManager
}

func newSite(t testing.TB, o Options) site {
	store, err := New(clustertest.Start(t, 1)[0], o)
	if err != nil {
		t.Fatal(err)
	}
	manager := scs.New()
	manager.Store = store
	return site{t, store, manager}
}

func (s site) check(err error) {
	s.Helper()
	if err != nil {
		s.Error(err)
	}
}

func (s site) load(ctx context.Context, token string) context.Context {
	ctx, err := s.manager.Load(ctx, token)
	s.check(err)
	return ctx
}

// returns reports whether a session can come back.
func (s site) returns(token string) bool {
	if s.manager.HashTokenInStore {
		token = usersessions.Hashed(token)
	}
	s.check(s.store.Commit(token, []byte("a session"), time.Now().Add(time.Hour)))
	_, found, err := s.store.Find(token)
	s.check(err)
	return found
}

func newRequest(parent context.Context) context.Context {
	return context.WithValue(parent, http.LocalAddrContextKey, new(net.TCPAddr))
}

func TestDestroyAfterMiss(t *testing.T) {
	for _, c := range []struct{ alwaysWait, hashed, http2 bool }{{}, {alwaysWait: true}, {hashed: true, http2: true}} {
		s := newSite(t, Options{AlwaysWait: c.alwaysWait})
		s.manager.HashTokenInStore = c.hashed
		handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/logout" {
				s.check(s.manager.Destroy(r.Context()))
			}
		})
		server := httptest.NewUnstartedServer(s.manager.LoadAndSave(scs.New().LoadAndSave(http.TimeoutHandler(handler, time.Hour, ""))))
		server.EnableHTTP2 = c.http2
		server.StartTLS()
		for _, visit := range []struct{ path, token string }{{"/", "bob"}, {"/logout", ""}, {"/logout", "ada"}} { // on one connection
			r, _ := http.NewRequest("GET", server.URL+visit.path, nil)
			r.AddCookie(&http.Cookie{Name: "session", Value: visit.token})
			res, err := server.Client().Do(r)
			if err != nil {
				t.Fatal(err)
			}
			s.check(res.Body.Close())
		}
		server.Close()
		if ada, bob := s.returns("ada"), s.returns("bob"); ada || !bob {
			t.Errorf("%+v: a session returns after a logout: %v, and after a page view: %v", c, ada, bob)
		}
	}
}

func TestDestroyAfterMissAndHangUp(t *testing.T) {
	s := newSite(t, Options{})
	ctx, hangUp := context.WithCancel(newRequest(t.Context()))
	ada, bob := s.load(ctx, "ada"), s.load(context.WithoutCancel(newRequest(ctx)), "bob")
	hangUp()
	s.check(s.manager.Destroy(ada))
	s.check(s.manager.Destroy(bob))
	if s.returns("ada") || s.returns("bob") {
		t.Error("a session returns")
	}
}

func TestDestroyEndsNoOtherSession(t *testing.T) {
	s := newSite(t, Options{})
	type pooled struct{ context.Context }
	for token, c := range map[string]struct {
		shared context.Context
		own    string
	}{
		"background":      {shared: context.Background()},
		"the application": {shared: t.Context()},
		"a connection":    {shared: context.WithValue(t.Context(), http.ServerContextKey, new(http.Server))},
		"a framework":     {shared: &pooled{newRequest(t.Context())}},
		"a batch":         {shared: newRequest(t.Context()), own: "ada"},
	} {
		own := s.load(c.shared, c.own)
		s.load(c.shared, token)
		s.check(s.manager.Destroy(own))
		if !s.returns(token) {
			t.Errorf("with the context of %s, another session ends", token)
		}
	}
	own := s.load(newRequest(t.Context()), "")
	s.check(s.manager.MergeSession(own, "bob"))
	s.check(s.manager.Destroy(own))
	if !s.returns("bob") {
		t.Error("a session ends that the handler has only looked for")
	}
}

func TestDestroyEndsNoSessionOfAnotherManager(t *testing.T) {
	outer := newSite(t, Options{})
	inner := site{t, outer.store, scs.New()}
	inner.manager.Store = outer.store
	for _, s := range []site{outer, inner} {
		ctx := outer.load(newRequest(t.Context()), "user")
		s.check(s.manager.Destroy(inner.load(ctx, "admin")))
	}
	if !outer.returns("user") || !inner.returns("admin") {
		t.Error("a session ends, although the store cannot tell which manager has called")
	}
}

// This is the manual's advice for a request that serves several users.
func TestOwnContextsKeepUsersApart(t *testing.T) {
	s := newSite(t, Options{})
	batch := newRequest(t.Context())
	load := func(token string) context.Context {
		ctx, cancel := context.WithCancel(batch)
		t.Cleanup(cancel)
		return s.load(ctx, token)
	}
	visitor, ada := load(""), load("ada")
	load("bob")
	s.check(s.manager.Destroy(visitor))
	s.check(s.manager.Destroy(ada))
	if s.returns("ada") || !s.returns("bob") {
		t.Error("want Ada's session to end, and Bob's to stay")
	}
}

func TestMissesAreBounded(t *testing.T) {
	s := newSite(t, Options{})
	ctx := s.load(newRequest(t.Context()), "ada")
	for _, want := range []string{"ada", ""} {
		for i := range maxMisses - 1 {
			s.store.misses.note(newRequest(t.Context()), fmt.Sprint(i))
		}
		if got := s.store.misses.tokenOf(ctx); got != want {
			t.Errorf("the token is %q, want %q", got, want)
		}
	}
}
