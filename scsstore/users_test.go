package scsstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

func userOf(values map[string]any) string {
	user, _ := values["user"].(string)
	return user
}

// replicaWith opens the cache of a test.
func replicaWith(t *testing.T, node *cluster.Node, o Options) replica {
	t.Helper()
	o.Name, o.Reserve = t.Name(), -1
	store, err := New(node, o)
	if err != nil {
		t.Fatal(err)
	}
	r := replica{scs.New(), t, store}
	r.Store = store
	return r
}

func (r replica) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r replica) sessions(user, current string, want int) []Session {
	r.t.Helper()
	list, err := r.store.Sessions(r.t.Context(), user, current)
	if err != nil || len(list) != want {
		r.t.Fatalf("%s has %d sessions, want %d: %v", user, len(list), want, err)
	}
	return list
}

// All tests share one cluster. a has Options.User, b has UserKey, and old runs the application from before that.
func TestUsers(t *testing.T) {
	nodes := clustertest.Start(t, 3)
	for name, test := range map[string]func(t *testing.T, a, b, old replica){
		"hashed tokens": func(t *testing.T, a, b, old replica) {
			a.HashTokenInStore, b.HashTokenInStore, old.HashTokenInStore = true, true, true
			listAndEnd(t, a, b, old)
		},
		"without tags": withoutTags, "slow request": slowRequest, "undecodable": undecodable, "refusals": refusals,
		"invalidated tag": invalidatedTag,
	} {
		t.Run(name, func(t *testing.T) {
			a, b := replicaWith(t, nodes[0], Options{User: UserFunc(userOf)}), replicaWith(t, nodes[1], Options{UserKey: "user"})
			test(t, a, b, replicaWith(t, nodes[2], Options{}))
		})
	}
}

func listAndEnd(t *testing.T, a, b, old replica) {
	ctx := t.Context()
	first, second, mine, bob, guest := a.login("", "Ada"), b.login("", "Ada"), a.login("", "Ada"), b.login("", "Bob"), a.login("", "")
	want := func(user string, tokens ...string) {
		t.Helper()
		for _, token := range tokens {
			for _, r := range []replica{a, b, old} {
				r.want(token, user)
			}
		}
	}
	want("Ada", first, second, mine) // makes near copies
	var firstID string
	for _, s := range b.sessions("Ada", first, 3) {
		if s.Current {
			firstID += s.ID
		}
		if text := fmt.Sprint(s); s.Values["user"] != "Ada" || strings.Contains(text, first) || (time.Until(s.Expires)-a.Lifetime).Abs() > time.Hour {
			t.Errorf("listed %s", text)
		}
		a.want(s.ID, "")
	}

	a.must(b.store.EndSession(ctx, "Bob", firstID))
	want("Ada", first)
	a.must(b.store.EndSession(ctx, "Ada", firstID))
	want("", first)
	want("Ada", second, mine)

	a.must(b.store.EndOtherSessions(ctx, "Ada", mine))
	want("", second)
	_, err := b.save(b.begin(mine), "Ada")
	a.must(err)
	want("Ada", mine)

	gone, cancel := context.WithCancel(ctx)
	cancel() // the client does not wait
	a.must(a.store.EndSessions(gone, "Ada"))
	want("", mine)
	a.sessions("Ada", "", 0)
	want("Ada", a.login(mine, "Ada"), b.login("", "Ada"))
	want("Bob", bob)
	if _, found, err := a.store.Find(guest); !a.HashTokenInStore && (!found || err != nil) {
		t.Errorf("a session without a user: found %v, error %v", found, err)
	}
}

// The application from before stores sessions without a tag, and takes the tag from those that it saves.
func withoutTags(t *testing.T, a, b, old replica) {
	before, mine, bob, saved := old.login("", "Ada"), old.login("", "Ada"), old.login("", "Bob"), a.login("", "Ada")
	old.login("", "")
	a.sessions("Ada", "", 3)
	a.sessions("Bob", "", 1)
	if n := a.store.c.Stats().TagsBackfilled; n != 4 {
		t.Errorf("%d sessions were tagged, want 4", n)
	}
	_, err := old.save(old.begin(saved), "Ada")
	a.must(err)
	slow := old.begin(before)
	a.must(b.store.EndOtherSessions(t.Context(), "Ada", mine))
	_, err = old.save(slow, "Ada")
	a.must(err)
	for token, user := range map[string]string{before: "", saved: "", mine: "Ada", bob: "Bob"} {
		old.want(token, user)
	}
}

func slowRequest(t *testing.T, a, b, _ replica) {
	live, idle := a.login("", "Ada"), a.login("", "Ada")
	slow, slower := b.begin(live), b.begin(idle)
	a.must(a.store.c.Touch(t.Context(), idle, 1)) // its idle timeout is over, so no listing finds it
	a.must(a.store.EndSessions(t.Context(), "Ada"))
	if _, err := b.save(slow, "Ada"); err != nil {
		t.Errorf("a session that was ended: %v", err)
	}
	if _, err := b.save(slower, "Ada"); !errors.Is(err, cluster.ErrMaybeDeleted) {
		t.Errorf("a session that had expired: %v", err)
	}
	a.want(live, "")
	a.want(idle, "")
	if s := b.store.c.Stats(); s.RefusedDeleted != 1 || s.RefusedInDoubt != 1 {
		t.Errorf("%d refusals for certain and %d in doubt, want 1 of each", s.RefusedDeleted, s.RefusedInDoubt)
	}
}

// deafCodec is that of a replica which does not know a type in the sessions.
type deafCodec struct{ scs.GobCodec }

func (deafCodec) Decode(b []byte) (time.Time, map[string]any, error) {
	return time.Time{}, nil, fmt.Errorf("cannot decode %q", b)
}

func undecodable(t *testing.T, a, b, old replica) {
	tagged, untagged := a.login("", "Ada"), old.login("", "Bob")
	b.store.o.Codec = deafCodec{}
	if _, err := b.save(b.begin(""), "Ada"); !errors.Is(err, errUndecodable) {
		t.Errorf("a session whose user is unknown is stored: %v", err)
	}
	if s := b.sessions("Ada", "", 1)[0]; s.Values != nil {
		t.Errorf("listed %v", s)
	}
	a.must(b.store.EndSessions(t.Context(), "Ada"))
	a.want(tagged, "")
	a.want(untagged, "Bob")
	a.sessions("Bob", "", 1)
	if b.store.c.Stats().Undecodable == 0 {
		t.Error("nothing is counted")
	}
}

func refusals(t *testing.T, a, _, old replica) {
	for text, r := range map[string]replica{"the user is empty": a, "set Options.User": old} {
		_, err := r.store.Sessions(t.Context(), "", "")
		for _, err := range []error{err, r.store.EndSessions(t.Context(), "")} {
			if err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("error %v, want %q", err, text)
			}
		}
	}
	late, cancel := context.WithDeadline(t.Context(), time.Now())
	defer cancel()
	if err := a.store.EndSessions(late, "Ada"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
}

// After an invalidation of a user's tag, KeepDeleted refuses her logins. That is no logout, so Commit says it.
func invalidatedTag(t *testing.T, a, b, _ replica) {
	a.must(a.store.c.InvalidateTags(t.Context(), "user:Ada"))
	login := b.begin("")
	for range 2 { // a handler may commit before the middleware does
		if _, err := b.save(login, "Ada"); !errors.Is(err, cluster.ErrDeleted) {
			t.Errorf("error %v, want ErrDeleted", err)
		}
	}
	a.want(b.login("", "Bob"), "Bob")
}
