//go:build long

package usersessions_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/scsstore"
)

// These tests are for requests that save more than once, or with another context than they have read with.

// simulateSCS runs f with a store on b, which has the session "t" with the data "empty".
func simulateSCS(t *testing.T, f func(s *site, store *scsstore.Store, commit func(context.Context, string))) {
	simulate(t, kinds["scs"], nil, func(s *site) {
		store, err := scsstore.New(s.nodes[1].Node, scsstore.Options{Name: cacheName})
		if err != nil {
			s.t.Fatal(err)
		}
		commit := func(ctx context.Context, data string) {
			s.t.Helper()
			s.must(store.CommitCtx(ctx, "t", []byte(data), time.Now().Add(idle)))
			if got, err := s.cache.Get(s.ctx, "t"); string(got) != data {
				s.t.Errorf("after a commit of %q the session has %q, error %v", data, got, err)
			}
		}
		commit(s.ctx, "empty")
		f(s, store, commit)
	})
}

func TestSimUndoingAChangeOfAnInnerContext(t *testing.T) {
	simulateSCS(t, func(s *site, store *scsstore.Store, commit func(context.Context, string)) {
		outer, end := context.WithCancel(s.ctx)
		defer end()
		_, _, err := store.FindCtx(outer, "t")
		s.must(err)
		inner, cancel := context.WithTimeout(outer, time.Minute)
		defer cancel()
		commit(inner, "flash")
		commit(outer, "empty")
	})
}

func TestSimContextWithoutEndNamesNoRequest(t *testing.T) {
	simulateSCS(t, func(s *site, store *scsstore.Store, commit func(context.Context, string)) {
		_, _, err := store.Find("t") // a job
		s.must(err)
		s.must(s.cache.Set(s.ctx, "t", []byte("tea"), cluster.TTL(idle))) // another replica
		ctx, end := context.WithCancel(s.ctx)
		defer end()
		_, _, err = store.FindCtx(ctx, "t")
		s.must(err)
		commit(context.WithoutCancel(ctx), "empty")
	})
}

// A middleware saves each session, and the handler then gives it another MaxAge.
func TestSimLastMaxAgeWins(t *testing.T) {
	simulate(t, kinds["gorilla"], nil, func(s *site) {
		store, err := gorillastore.New(s.nodes[1].Node, cacheName, []byte("key"))
		if err != nil {
			s.t.Fatal(err)
		}
		store.Options.MaxAge = 100
		for _, c := range []struct {
			first, second int
			held          time.Duration // for so long the first save is on its way
		}{{100, 9000, 50 * time.Millisecond}, {9000, 100, 50 * time.Millisecond}, {9000, 100, 0}} {
			ctx, end := context.WithCancel(s.ctx)
			var cookies []*http.Cookie
			visit := func(maxAges ...int) string {
				r, w := httptest.NewRequestWithContext(ctx, "GET", "/", nil), httptest.NewRecorder()
				for _, cookie := range cookies {
					r.AddCookie(cookie)
				}
				session, err := store.Get(r, "login")
				s.must(err)
				for _, session.Options.MaxAge = range maxAges {
					time.Sleep(10 * time.Millisecond)
					s.must(session.Save(r, w))
				}
				cookies = w.Result().Cookies()
				return session.ID
			}
			visit(100)
			time.Sleep(10 * time.Second)
			s.t.Logf("%+v", c)
			time.AfterFunc(c.held, s.holdSets())
			s.wantEnd(visit(c.first, c.second), time.Now().Add(time.Duration(c.second)*time.Second))
			end()
		}
	})
}
