package fiberstore

import (
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

type withCookies struct {
	request
	cookies string
}

func (r *withCookies) Get(string, ...string) string { return r.cookies }

func (r *withCookies) GetReqHeaders() map[string][]string { return nil }

// After a miss, Fiber deletes a new ID. Only the session of the visitor's own cookie must go with it.
func TestDestroyAfterMiss(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		s, err := New(harness.StartNodes(t, 1, nil)[0], Options{})
		if err != nil {
			t.Fatal(err)
		}
		hashed := KeyFormat{StorageKeyPrefix: "shop:", HashStorageKeys: true}
		for _, c := range []struct {
			missed, deleted string
			ends            bool
		}{
			{"ada", "new", true},
			{"session:ada", "session:new", true},
			{hashed.keyOf("ada"), hashed.keyOf("new"), true},
			{"session:bob", "session:new", false},
			{"admin:session:ada", "session:new", false},
		} {
			ctx := &withCookies{request{t.Context()}, "theme=dark; session_id=ada"}
			_, err := s.GetWithContext(ctx, c.missed)
			err = errors.Join(err, s.DeleteWithContext(ctx, c.deleted))
			isRefused := errors.Is(s.Set(c.missed, []byte("it returns"), time.Hour), cluster.ErrDeleted)
			if back, _ := s.Get(c.missed); err != nil || (back == nil) != c.ends || isRefused != c.ends {
				t.Errorf("%+v: the session is %q, error %v", c, back, err)
			}
		}
	})
}

func TestFailedReadIsNoMiss(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNodes(t, 1, nil)[0]
		s, err := New(n, Options{})
		if err := errors.Join(err, n.Close()); err != nil {
			t.Fatal(err)
		}
		ctx := &withCookies{request{t.Context()}, "session_id=ada"}
		_, err = s.GetWithContext(ctx, "ada")
		if missed := ctx.Value(missKey{s, ""}); err == nil || missed != nil {
			t.Errorf("the request has missed %v, error %v", missed, err)
		}
	})
}
