package gorillastore

import (
	"context"
	"errors"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

func TestWaitEnd(t *testing.T) {
	nodes := clustertest.Start(t, 2)
	here, there := open(t, nodes[0]), open(t, nodes[1])
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	r, w := httptest.NewRequest("GET", "/", nil), httptest.NewRecorder()
	session, err := there.New(r, "login")
	if err = errors.Join(err, there.WaitEnd(ctx, session), there.Save(r, w, session)); err != nil {
		t.Fatal(err)
	}
	r.AddCookie(w.Result().Cookies()[0])
	if err := nodes[0].Close(); err != nil {
		t.Fatal(err)
	}
	unread, _ := here.New(r, "login")
	if err := here.WaitEnd(ctx, unread); !errors.Is(err, cluster.ErrClosed) {
		t.Errorf("a session that could not be read: %v", err)
	}
	none, _ := here.Get(r, "no name of a cookie")
	if err := here.WaitEnd(ctx, none); err == nil {
		t.Error("WaitEnd returns nil without a session")
	}
}
