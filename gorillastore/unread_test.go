package gorillastore

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/gorilla/sessions"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/internal/base/requestctx"
)

// beginUnread begins a request whose read of the session fails, on a replica that has to ask another.
func beginUnread(t *testing.T, stores []*Store, cookie *http.Cookie) (*Store, *request) {
	t.Helper()
	ended, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	q := &request{t: t, r: httptest.NewRequest("GET", "/", nil)}
	q.r.AddCookie(cookie)
	for _, s := range stores {
		if q.Session, q.getErr = s.New(q.r.WithContext(ended), "login"); q.getErr != nil {
			return s, q
		}
	}
	t.Fatal("no read has failed")
	return nil, nil
}

// gorilla's own example ignores the error of Get.
func TestSaveAfterFailedGet(t *testing.T) {
	nodes := clustertest.Start(t, 2, func(c *cluster.Config) { c.NearTTL, c.Backups = -1, -1 }) // only the owner has a copy
	for _, c := range []struct {
		name         string
		storesMaxAge int
		change       func(*Store, *request) error
		want         error
		user         any // of the old cookie afterwards
	}{
		{"no change", 3600, func(*Store, *request) error { return nil }, cluster.ErrUnavailable, "Ada"},
		{"logout by a value", 3600, func(_ *Store, q *request) error { q.Values = map[any]any{"user": ""}; return nil }, cluster.ErrUnavailable, "Ada"},
		{"logout by 0, the store's default", 0, func(_ *Store, q *request) error { q.Options.MaxAge = 0; return nil }, cluster.ErrUnavailable, "Ada"},
		{"logout by 0", 3600, func(_ *Store, q *request) error { q.Options.MaxAge = 0; return nil }, nil, nil},
		{"logout by -1", 0, func(_ *Store, q *request) error { q.Options.MaxAge = -1; return nil }, nil, nil},
		{"login", 0, func(s *Store, q *request) error { return s.Renew(q.r, q.Session) }, nil, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			a, b := open(t, nodes[0]), open(t, nodes[1])
			a.Options.MaxAge, b.Options.MaxAge = c.storesMaxAge, c.storesMaxAge
			cookie := begin(t, a, nil).login(3600)
			s, q := beginUnread(t, []*Store{a, b}, cookie)
			if err := c.change(s, q); err != nil {
				t.Fatal(err)
			}
			if set, err := q.trySave(); !errors.Is(err, c.want) || (set == nil) != (c.want != nil) {
				t.Errorf("a cookie is set: %v; error %v, want %v", set != nil, err, c.want)
			}
			wantUser(t, s, cookie, c.user)
		})
	}
}

func TestUnreadSessionsAreForgotten(t *testing.T) {
	s := &Store{notes: new(requestctx.Table[notes])}
	kept := weak.Make(s.notesOf(sessions.NewSession(nil, "login")))
	for end := time.Now().Add(30 * time.Second); kept.Value() != nil; runtime.GC() {
		if time.Now().After(end) {
			t.Fatal("the notes outlive their session")
		}
	}
	runtime.KeepAlive(s)
}
