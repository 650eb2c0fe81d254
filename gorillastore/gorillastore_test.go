package gorillastore

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/gorilla/sessions"
	"go.uber.org/goleak"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/logintest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func open(t *testing.T, node *cluster.Node) *Store {
	t.Helper()
	s, err := New(node, "sessions", []byte("secret-key"))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

type flashMessage struct {
	Type    int
	Message string
}

// The rounds of gorilla's test for its own stores: each request adds flashes or takes them.
func TestFlashes(t *testing.T) {
	gob.Register(flashMessage{})
	s := open(t, clustertest.Start(t, 1)[0])
	var cookies []*http.Cookie
	request := func(change func(*sessions.Session)) (saved []*http.Cookie) {
		t.Helper()
		r, w := httptest.NewRequest("GET", "http://localhost:8080/", nil), httptest.NewRecorder()
		for _, c := range cookies {
			r.AddCookie(c)
		}
		session, err := s.Get(r, "session-key")
		if err != nil || session.IsNew != (len(cookies) == 0) {
			t.Fatalf("a new session: %v, error %v", session.IsNew, err)
		}
		change(session)
		if again, _ := s.Get(r, "session-key"); again != session {
			t.Error("the second Get returns another session")
		}
		if err := sessions.Save(r, w); err != nil {
			t.Fatal(err)
		}
		return w.Result().Cookies()
	}
	want := func(session *sessions.Session, want string, key ...string) {
		t.Helper()
		if got := fmt.Sprint(session.Flashes(key...)); got != want {
			t.Errorf("flashes %s, want %s", got, want)
		}
	}
	cookies = request(func(session *sessions.Session) {
		want(session, "[]")
		session.AddFlash("foo")
		session.AddFlash("bar")
		session.AddFlash("baz", "custom_key")
	})
	cookies = request(func(session *sessions.Session) {
		want(session, "[foo bar]")
		want(session, "[]")
		want(session, "[baz]", "custom_key")
		session.AddFlash(&flashMessage{42, "foo"})
		session.Values["big"] = make([]byte, 100_000)
	})
	deleted := request(func(session *sessions.Session) {
		want(session, "[{42 foo}]")
		session.Options.MaxAge = -1
	})
	if len(deleted) != 1 || deleted[0].MaxAge >= 0 || deleted[0].Value != "" {
		t.Errorf("the cookie of a deleted session is %v", deleted)
	}
}

func TestNew(t *testing.T) { harness.InBubble(t, testNew) }

func testNew(t *testing.T) {
	node := clustertest.Start(t, 1)[0]
	for _, keys := range [][][]byte{nil, {nil}, {[]byte("secret-key"), []byte("15 bytes: wrong")}} {
		if _, err := New(node, "sessions", keys...); err == nil {
			t.Errorf("New accepts the keys %q", keys)
		}
	}
	s := open(t, node)
	s.Options.MaxAge = 1
	r, w := httptest.NewRequest("GET", "/", nil), httptest.NewRecorder()
	session, err := s.New(r, "login")
	if err != nil || session.Save(r, w) != nil {
		t.Fatal(err)
	}
	r.AddCookie(w.Result().Cookies()[0])
	if item, err := s.c.Read(r.Context(), session.ID); err != nil || time.Until(item.Expires) > time.Second {
		t.Errorf("it ends %v, error %v", item.Expires, err)
	}
	r.AddCookie(&http.Cookie{Name: "forged", Value: "x"})
	if session, err := s.New(r, "forged"); err != nil || !session.IsNew {
		t.Errorf("a forged cookie: new %v, error %v", session.IsNew, err)
	}
	if err := node.Close(); err != nil {
		t.Fatal(err)
	}
	unread, err := s.New(r, "login")
	if !errors.Is(err, cluster.ErrClosed) || !unread.IsNew || unread.ID != "" {
		t.Errorf("on a closed node: %+v, error %v", unread, err)
	}
	if err := session.Save(r, w); !errors.Is(err, cluster.ErrClosed) {
		t.Errorf("Save on a closed node: error %v", err)
	}
	session.Options.MaxAge = -1
	if err := session.Save(r, w); !errors.Is(err, cluster.ErrClosed) {
		t.Errorf("a logout on a closed node: error %v", err)
	}
}

func TestThreeReplicas(t *testing.T) {
	logintest.Play(t, func(node *cluster.Node, work func()) http.Handler {
		store := open(t, node)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			session, err := store.Get(r, "login")
			if err != nil {
				t.Error(err)
			}
			switch r.URL.Path {
			case "/login":
				session.Values["user"] = "Ada"
			case "/logout":
				session.Options.MaxAge = -1
			case "/slow":
				work()
			default:
				user, _ := session.Values["user"].(string)
				_, _ = io.WriteString(w, user)
				return
			}
			if err := session.Save(r, w); err != nil {
				t.Errorf("%s: %v", r.URL.Path, err)
			}
		})
	})
}

// Of several requests that change a session at the same time, each is saved, and the last wins.
func TestLastWriteWins(t *testing.T) {
	nodes := clustertest.Start(t, 2)
	stores := []*Store{open(t, nodes[0]), open(t, nodes[1])}
	r, w := httptest.NewRequest("GET", "/", nil), httptest.NewRecorder()
	first, err := stores[0].New(r, "login")
	if err != nil || first.Save(r, w) != nil {
		t.Fatal(err)
	}
	r.AddCookie(w.Result().Cookies()[0])
	var open []*sessions.Session
	for i := range 10 {
		session, err := stores[i%2].New(r, "login")
		if err != nil {
			t.Fatal(err)
		}
		open = append(open, session)
	}
	for i, session := range open {
		session.Values["last"] = i
		if err := session.Save(r, httptest.NewRecorder()); err != nil {
			t.Fatal(err)
		}
		for _, s := range stores {
			if read, err := s.New(r, "login"); err != nil || read.Values["last"] != i {
				t.Errorf("read %v after the write of %d: %v", read.Values["last"], i, err)
			}
		}
	}
}
