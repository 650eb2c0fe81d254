package scsstore

import (
	"context"
	"testing"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
)

// replica is scs on one node.
type replica struct {
	*scs.SessionManager
	t     *testing.T
	store *Store
}

func newReplica(t *testing.T, node *cluster.Node) replica {
	t.Helper()
	store, err := New(node, Options{})
	if err != nil {
		t.Fatal(err)
	}
	r := replica{scs.New(), t, store}
	r.Store = store
	return r
}

// begin begins a request with the token of a cookie.
func (r replica) begin(token string) context.Context {
	r.t.Helper()
	ctx, err := r.Load(r.t.Context(), token)
	if err != nil {
		r.t.Fatal(err)
	}
	return ctx
}

// save ends a request that has put a user into its session.
func (r replica) save(ctx context.Context, user string) (token string, err error) {
	r.Put(ctx, "user", user)
	token, _, err = r.Commit(ctx)
	return token, err
}

// login returns the new token of a visitor who came with another one, or with none.
func (r replica) login(before, user string) string {
	r.t.Helper()
	ctx := r.begin(before)
	if err := r.RenewToken(ctx); err != nil {
		r.t.Fatal(err)
	}
	token, err := r.save(ctx, user)
	if err != nil {
		r.t.Fatal(err)
	}
	return token
}

func (r replica) want(token, user string) {
	r.t.Helper()
	if got := r.GetString(r.begin(token), "user"); got != user {
		r.t.Errorf("%q is logged in, want %q", got, user)
	}
}

// clear removes all sessions. For 5 s their owners then cannot rule out a deletion.
func (r replica) clear() {
	r.t.Helper()
	if err := r.store.c.Clear(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
}
