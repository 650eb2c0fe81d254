package scsstore

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/clustertest"
)

func TestWaitEnd(t *testing.T) {
	nodes := clustertest.Start(t, 2)
	here, err1 := New(nodes[0], Options{})
	there, err2 := New(nodes[1], Options{})
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	for _, hashed := range []bool{false, true} {
		manager := scs.New()
		manager.Store, manager.HashTokenInStore = there, hashed
		request, err := manager.Load(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		token, _, err := manager.Commit(request)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ended := make(chan error, 1)
		go func() { ended <- here.WaitEnd(ctx, token) }()
		for woken := here.c.Stats().WaitsWoken; here.c.Stats().WaitsWoken < woken+2; {
			manager.Put(request, "views", manager.GetInt(request, "views")+1)
			if _, _, err := manager.Commit(request); err != nil || len(ended) > 0 {
				t.Fatalf("hashed %v: WaitEnd has returned for a session that lives, or Commit fails: %v", hashed, err)
			}
		}
		if err := errors.Join(manager.Destroy(request), <-ended, here.WaitEnd(ctx, token), here.WaitEnd(ctx, "")); err != nil {
			t.Errorf("hashed %v: %v", hashed, err)
		}
	}
	if err := nodes[0].Close(); err != nil || here.WaitEnd(t.Context(), "token") == nil {
		t.Errorf("a closed node reports the end of a session, or cannot be closed: %v", err)
	}
}
