//go:build long

package scsstore

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/logintest"
)

func TestLoginAfterClear(t *testing.T) {
	nodes := clustertest.Start(t, 2)
	a, b := newReplica(t, nodes[0]), newReplica(t, nodes[1])
	b.HashTokenInStore, a.HashTokenInStore = true, true
	a.clear()
	first := a.login("", "Ada")
	b.want(first, "Ada")

	if _, err := b.save(b.begin(first), "Lovelace"); err != nil {
		t.Errorf("a change of a session that exists: %v", err)
	}
	a.want(first, "Lovelace")

	renewed := b.login(first, "Bob")
	a.want(renewed, "Bob")
	a.want(first, "")
	if a.store.c.Stats().RefusedInDoubt == 0 {
		t.Error("the owner was not in doubt")
	}
}

func TestLoginAfterDoubleCrash(t *testing.T) {
	nodes := clustertest.Start(t, 3, func(c *cluster.Config) { c.RequestTimeout = 30 * time.Second })
	r := newReplica(t, nodes[0])
	closed := make(chan error)
	for _, n := range nodes[1:] {
		go func() { closed <- n.Close() }() // ends with Close
	}
	if err := errors.Join(<-closed, <-closed); err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		r.want(fmt.Sprint("unknown", i), "") // waits until the survivor has the slots
	}
	for range 100 {
		r.want(r.login("", "Ada"), "Ada")
	}
	if r.store.c.Stats().RefusedInDoubt == 0 {
		t.Error("the survivor was not in doubt")
	}
}

func TestLateWriteAfterLogout(t *testing.T) {
	nodes := clustertest.Start(t, 2)
	a, b := newReplica(t, nodes[0]), newReplica(t, nodes[1])
	token := a.login("", "Ada")
	slow := b.begin(token)
	if err := a.Destroy(a.begin(token)); err != nil {
		t.Fatal(err)
	}
	if _, err := b.save(slow, "Ada"); err != nil {
		t.Error(err)
	}
	a.want(token, "")
	if s := b.store.c.Stats(); s.RefusedDeleted != 1 || s.RefusedInDoubt != 0 {
		t.Errorf("%d refusals for certain and %d in doubt, want 1 and 0", s.RefusedDeleted, s.RefusedInDoubt)
	}
}

// A request has its token because it has found the session, or because it has made it.
func TestLateWriteInDoubt(t *testing.T) {
	nodes := clustertest.Start(t, 2)
	a, b := newReplica(t, nodes[0]), newReplica(t, nodes[1])
	made := a.begin("")
	token, err := a.save(made, "Ada")
	if err != nil {
		t.Fatal(err)
	}
	found := b.begin(token)
	a.clear()
	for r, ctx := range map[replica]context.Context{a: made, b: found} {
		if _, err := r.save(ctx, "Ada"); !errors.Is(err, cluster.ErrMaybeDeleted) {
			t.Errorf("error %v, want ErrMaybeDeleted", err)
		}
		r.want(token, "")
	}
}

// If Load found nothing, Destroy would delete nothing and return nil.
func TestBelowFence(t *testing.T) {
	node, loseQuorum := logintest.Fenced(t)
	r := newReplica(t, node)
	token := r.login("", "Ada")
	loseQuorum()
	if _, err := r.Load(t.Context(), token); !errors.Is(err, cluster.ErrUnavailable) {
		t.Errorf("Load: error %v", err)
	}
	if _, err := r.save(r.begin(""), "Ada"); !errors.Is(err, cluster.ErrUnavailable) {
		t.Errorf("Commit: error %v", err)
	}
}
