package gorillastore

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/clustertest"
)

func TestUsers(t *testing.T) {
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var all []*Store
	for _, node := range clustertest.Start(t, 3) {
		s, err := New(node, "sessions", []byte("the same key on every replica"))
		must(err)
		all = append(all, s)
	}
	a, b, old := all[0], all[1], all[2] // old runs the application from before Store.User
	a.User = func(values map[any]any) string {
		user, _ := values["user"].(string)
		return user
	}
	b.UserKey = "user"
	want := func(user any, cookies ...*http.Cookie) {
		t.Helper()
		for _, cookie := range cookies {
			for _, s := range all {
				wantUser(t, s, cookie, user)
			}
		}
	}
	const hour = 3600
	first, untagged, mine := begin(t, a, nil).login(3*hour), begin(t, old, nil).login(2*hour), begin(t, b, nil).login(hour)
	q := begin(t, old, nil)
	q.Values["user"] = "Bob"
	bob, myID := q.save(hour), begin(t, a, mine).ID
	begin(t, a, first).save(3 * hour) // it keeps its tag
	want("Ada", first, untagged, mine)

	list, err := b.Sessions(ctx, "Ada", myID)
	if err != nil || len(list) != 3 || list[0].Current || list[1].Current || !list[2].Current || strings.Contains(fmt.Sprint(list), myID) {
		t.Fatalf("listed %v, error %v", list, err)
	}
	if n := b.c.Stats().TagsBackfilled; n != 2 {
		t.Errorf("%d sessions were tagged, want 2", n)
	}
	wantTTL(t, a, q.ID, time.Hour)

	must(a.EndSession(ctx, "Bob", list[0].ID))
	want("Ada", first)
	must(a.EndSession(ctx, "Ada", list[0].ID))
	want(nil, first)

	begin(t, old, untagged).save(hour) // takes the tag away again
	slow := begin(t, b, untagged)
	must(a.EndOtherSessions(ctx, "Ada", myID))
	if cookie, err := slow.trySave(); cookie != nil || err != nil {
		t.Errorf("a slow request: cookie %v, error %v", cookie, err)
	}
	want(nil, untagged)
	want("Ada", mine)

	must(b.EndSessions(ctx, "Ada"))
	want(nil, mine)
	want("Ada", begin(t, a, mine).login(hour))
	want("Bob", bob)

	for text, s := range map[string]*Store{"the user is empty": a, "set Store.User": old} {
		_, err := s.Sessions(ctx, "", "")
		for _, err := range []error{err, s.EndSessions(ctx, "")} {
			if err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("error %v, want %q", err, text)
			}
		}
	}
}
