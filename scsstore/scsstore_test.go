package scsstore

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"
	"go.uber.org/goleak"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/logintest"
)

func TestMain(m *testing.M) {
	// scs.New starts this for its default store, and nothing ends it.
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/alexedwards/scs/v2/memstore.(*MemStore).startCleanup"))
}

// These are the tests that scs has for each of its own stores.
func TestStore(t *testing.T) {
	nodes := clustertest.Start(t, 1)
	s, err := New(nodes[0], Options{})
	if err != nil {
		t.Fatal(err)
	}
	want := func(token, data string) {
		t.Helper()
		if b, found, err := s.Find(token); err != nil || found != (data != "") || string(b) != data {
			t.Errorf("%.20q: got %q, %v, %v; want %q", token, b, found, err, data)
		}
	}
	commit := func(data string, lives time.Duration) {
		t.Helper()
		if err := s.Commit("session_token", []byte(data), time.Now().Add(lives)); err != nil {
			t.Fatal(err)
		}
	}
	for _, missing := range []string{"missing_session_token", "", strings.Repeat("x", 1e5)} {
		want(missing, "")
		if err := s.Delete(missing); err != nil {
			t.Errorf("Delete of a missing session: %v", err)
		}
	}
	for _, data := range []string{"encoded_data", "new_encoded_data"} {
		commit(data, time.Minute)
		want("session_token", data)
	}
	const short = 50 * time.Millisecond
	commit("short", short)
	<-time.After(2 * short)
	want("session_token", "")
	commit("has ended", -time.Minute)
	want("session_token", "")
	commit("encoded_data", time.Minute)
	gone, cancel := context.WithCancel(context.Background()) // the client has left
	cancel()
	if err := s.DeleteCtx(gone, "session_token"); err != nil {
		t.Fatal(err)
	}
	want("session_token", "")

	if err := nodes[0].Close(); err != nil {
		t.Fatal(err)
	}
	_, _, find := s.Find("t")
	for _, err := range []error{find, s.Commit("t", nil, time.Now().Add(time.Hour)), s.Delete("t")} {
		if !errors.Is(err, cluster.ErrClosed) {
			t.Errorf("on a closed node: %v", err)
		}
	}
}

func TestThreeReplicas(t *testing.T) {
	logintest.Play(t, func(node *cluster.Node, work func()) http.Handler {
		store, err := New(node, Options{})
		if err != nil {
			t.Fatal(err)
		}
		manager := scs.New()
		manager.Store = store
		manager.IdleTimeout = time.Hour // then every request saves its session
		return manager.LoadAndSave(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var err error
			switch r.URL.Path {
			case "/login":
				err = manager.RenewToken(r.Context())
				manager.Put(r.Context(), "user", "Ada")
			case "/logout":
				err = manager.Destroy(r.Context())
			case "/slow":
				work()
			default:
				_, err = io.WriteString(w, manager.GetString(r.Context(), "user"))
			}
			if err != nil {
				t.Errorf("%s: %v", r.URL.Path, err)
			}
		}))
	})
}
