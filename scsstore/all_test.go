package scsstore

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/logintest"
)

func patient(c *cluster.Config) { c.RequestTimeout = 30 * time.Second }

func TestIterateEndsTheSessionsOfAUser(t *testing.T) {
	nodes := clustertest.Start(t, 3, patient)
	a, b := newReplica(t, nodes[0]), newReplica(t, nodes[1])
	if all, err := b.store.All(); err != nil || all == nil || len(all) > 0 {
		t.Fatalf("without sessions: %v, %v; want an empty map", all, err)
	}
	users := make(map[string]string) // by token
	for i := range pageSize + 50 {
		user := []string{"Ada", "Bob"}[i%2]
		users[a.login("", user)] = user
	}
	visited := 0
	err := b.Iterate(t.Context(), func(ctx context.Context) error {
		visited++
		if b.GetString(ctx, "user") == "Ada" {
			return b.Destroy(ctx)
		}
		return nil
	})
	if err != nil || visited != len(users) {
		t.Fatalf("%d of %d sessions were visited: %v", visited, len(users), err)
	}
	for token, user := range users {
		if user == "Ada" {
			user = ""
		}
		a.want(token, user)
	}
	if all, err := a.store.All(); err != nil || len(all) != len(users)/2 {
		t.Errorf("%d sessions are left, want %d: %v", len(all), len(users)/2, err)
	}
}

// The second replica knows the token only from Iterate.
func TestLateWriteOfAListedSession(t *testing.T) {
	nodes := clustertest.Start(t, 2, patient)
	a, b := newReplica(t, nodes[0]), newReplica(t, nodes[1])
	token := a.login("", "Ada")
	err := b.Iterate(t.Context(), func(ctx context.Context) error {
		a.clear()
		_, err := b.save(ctx, "Ada")
		return err
	})
	if !errors.Is(err, cluster.ErrMaybeDeleted) {
		t.Errorf("error %v, want ErrMaybeDeleted", err)
	}
	a.want(token, "")
}

func TestAllBelowFence(t *testing.T) {
	node, loseQuorum := logintest.Fenced(t)
	r := newReplica(t, node)
	r.login("", "Ada")
	loseQuorum()
	if all, err := r.store.All(); !errors.Is(err, cluster.ErrUnavailable) || all != nil {
		t.Errorf("%d sessions, error %v", len(all), err)
	}
}
