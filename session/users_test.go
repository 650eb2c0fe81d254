package session

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

// All tests share one cluster.
func TestUsers(t *testing.T) {
	s := &shop{nodes: clustertest.Start(t, 3)}
	t.Run("list", s.list)
	t.Run("fills", s.fills)
	t.Run("fills after an unusable entry", s.fillsAfterUnusable)
	t.Run("login in a visitor's session", s.loginInPlace)
	t.Run("without KeepDeleted", s.endWithoutKeep)
	t.Run("leases", s.leases)
}

// docOf returns a session. Its ID tells its versions apart.
func docOf(token string, id, user int) string {
	return fmt.Sprintf(`{"token":%q,"id":%d,"user":{"id":%d}}`, token, id, user)
}

func (s *shop) list(t *testing.T) {
	ctx, all := t.Context(), s.open(t, Options{})
	for i, token := range []string{"secret-0", "secret-1", "secret-2"} {
		s.set(all[i], docOf(token, i, 1))
		s.want(all, token, docOf(token, i, 1))
	}
	s.set(all[0], docOf("bob", 3, 2))
	list, err := all[1].Sessions(ctx, "1", "secret-2")
	if err != nil || len(list) != 3 || strings.Contains(fmt.Sprintf("%#v", list), "secret") {
		t.Fatalf("listed %v, error %v", list, err)
	}
	for _, listed := range list {
		if listed.Current != (listed.DatabaseID == NumberID(2)) {
			t.Errorf("listed %v", listed)
		}
	}
	if !errors.Is(all[0].WaitEnd(ctx, ""), ErrNoToken) {
		t.Error("WaitEnd takes an empty token")
	}
}

// Requests miss the cache, and read the database.
func (s *shop) fills(t *testing.T) {
	ctx, all := t.Context(), s.open(t, Options{})
	for _, token := range []string{"mine", "filled", "slow"} {
		s.want(all, token, "")
	}
	s.set(all[0], docOf("mine", 1, 1))
	s.set(all[0], docOf("filled", 2, 1))
	s.must(all[2].EndOtherSessions(ctx, "1", "mine"))
	s.want(all, "mine", docOf("mine", 1, 1))

	s.set(all[0], docOf("filled", 2, 1))
	s.set(all[1], docOf("slow", 3, 1))
	s.set(all[1], docOf("slow", 3, 1))
	s.set(all[1], docOf("mine", 4, 1))
	s.want(all, "filled", "")
	s.want(all, "slow", "")
	s.want(all, "mine", docOf("mine", 4, 1))
}

// Get also misses if the cache has an entry that it must not return. The request then reads the database too.
func (s *shop) fillsAfterUnusable(t *testing.T) {
	ctx, now := t.Context(), time.Now()
	all := s.open(t, Options{Now: func() time.Time { return now }})
	s.must(all[0].c.Set(ctx, "foreign", &CachedSession{Token: "another"}))
	s.must(all[0].Store(ctx, CachedSession{Token: "ended", Expires: now.Add(time.Hour)}))
	now = now.Add(2 * time.Hour)
	for _, token := range []string{"foreign", "ended"} {
		mustMiss(t, all[1], token)
	}
	s.must(all[0].EndSessions(ctx, "1"))
	for _, token := range []string{"foreign", "ended"} {
		s.set(all[1], docOf(token, 1, 1)) // a slow request
		mustMiss(t, all[2], token)
	}
}

func (s *shop) endWithoutKeep(t *testing.T) {
	all := s.open(t, Options{KeepDeleted: -1})
	s.want(all, "t", "")
	s.set(all[0], docOf("t", 1, 1))
	s.must(all[1].EndSessions(t.Context(), "1"))
	s.want(all, "t", "")
}

// The Vendure plugin is reading a session of the user, and would store it if its lease stayed.
func (s *shop) leases(t *testing.T) {
	ctx, all := t.Context(), s.open(t, Options{})
	lease := read(t, `{"lease":"1","cacheExpiry":0,"expires":"1970-01-01T00:00:00.000Z","user":{"id":"#lease"}}`)
	for name, end := range map[string]func() error{
		"DeleteUser":  func() error { return all[1].DeleteUser(ctx, "1") },
		"EndSessions": func() error { return all[1].EndSessions(ctx, "2") },
		"EndSession":  func() error { return all[1].EndSession(ctx, "3", "any") },
	} {
		// The plugin's node has no KeepDeleted, and no Update is refused by it either.
		_, err := all[0].c.Update(ctx, name, func(*CachedSession, bool) (*CachedSession, error) { return &lease, nil }, cluster.Tags("#lease"))
		s.must(err)
		if _, err := all[2].c.Get(ctx, name); err != nil {
			t.Fatalf("before %s: error %v, want the lease", name, err)
		}
		if _, _, err := all[2].Lookup(ctx, name); !errors.Is(err, ErrNotFound) {
			t.Errorf("Lookup of a lease: error %v, want ErrNotFound", err)
		}
		s.must(end())
		if _, err := all[2].c.Get(ctx, name); !errors.Is(err, cluster.ErrNotFound) {
			t.Errorf("after %s: error %v, want ErrNotFound", name, err)
		}
	}
}

// A new login works at once, also if it keeps the token of the visitor.
func (s *shop) loginInPlace(t *testing.T) {
	all := s.open(t, Options{})
	s.set(all[0], `{"token":"t"}`)
	s.want(all, "t", `{"token":"t"}`)
	s.must(all[0].EndSessions(t.Context(), "1"))
	for id := range 2 {
		s.set(all[1], docOf("t", id, 1))
		s.want(all, "t", docOf("t", id, 1))
	}
}

// beforeInvalidation is an Observer that runs a function before each InvalidateTags.
type beforeInvalidation func()

func (f beforeInvalidation) Begin(ctx context.Context, s *cluster.Step) (context.Context, func(error)) {
	if s.Kind == cluster.StepCall && s.Name == "invalidate_tag" {
		f()
	}
	return ctx, nil
}

// A session that is filled after the first listing gets no tombstone. The requests that hold it do not bring it back.
func TestFillWhileSessionsEnd(t *testing.T) {
	var during func()
	nodes := clustertest.Start(t, 2, func(c *cluster.Config) { c.Observer = beforeInvalidation(func() { during() }) })
	s := &shop{nodes: nodes}
	all := s.open(t, Options{})
	mustMiss(t, all[0], "t")
	mustMiss(t, all[0], "mine")
	s.set(all[0], docOf("mine", 1, 1))
	fill := func() {
		s.set(all[0], docOf("t", 1, 1))
		mustFind(t, all[1], "t")
		s.set(all[0], docOf("mine", 2, 1))
	}
	during = func() { during = fill } // the first invalidation is that of the leases
	s.must(all[0].EndOtherSessions(t.Context(), "1", "mine"))
	for i, c := range all { // one has filled it, and one has found it
		if err := c.Store(t.Context(), read(t, docOf("t", 1, 1))); !errors.Is(err, cluster.ErrDeleted) {
			t.Errorf("n%d: error %v, want ErrDeleted", i+1, err)
		}
	}
	s.want(all, "t", "")
	s.want(all, "mine", docOf("mine", 2, 1))
}
