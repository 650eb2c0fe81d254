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
	watched, err := here.New(r, "login")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- here.WaitEnd(ctx, watched) }()
	for here.c.Stats().WaitsWoken < 2 {
		if err := there.Save(r, httptest.NewRecorder(), session); err != nil || len(ended) > 0 {
			t.Fatalf("WaitEnd has returned for a session that lives, or Save fails: %v", err)
		}
	}
	session.Options.MaxAge = -1
	if err := errors.Join(there.Save(r, w, session), <-ended, nodes[0].Close()); err != nil {
		t.Error(err)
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
