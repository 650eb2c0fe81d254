package gorillastore

import (
	"fmt"
	"maps"
	"math"
	"net/http"
	"reflect"
	"sync"
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

type values = map[any]any

func (q *request) saveValues(v values) *http.Cookie {
	q.t.Helper()
	q.Values = maps.Clone(v)
	return q.save(3600)
}

func TestOneOfTwoSavesStays(t *testing.T) {
	const other, slow = false, true
	ada := values{"user": "ada", "cart": 1}
	cases := map[string]struct {
		read, other, slow values
		slowStays         bool
	}{
		"logout":                    {ada, values{}, values{"user": "ada", "cart": 2}, other},
		"logout and a page view":    {ada, values{}, ada, other},
		"logout of one value":       {ada, values{"cart": 1}, values{"user": "ada", "cart": 1, "seen": 1}, other},
		"logout with a zero":        {ada, values{"user": "", "cart": 1}, values{"user": "ada", "cart": 2}, other},
		"logout and another login":  {ada, values{"user": "bob", "otp": false}, values{"user": "ada", "cart": 2}, other},
		"logout and a slow login":   {ada, values{}, values{"user": "bob", "cart": 1}, other},
		"a slow logout removes all": {ada, values{"user": "ada", "admin": true}, values{"flash": "bye"}, slow},
		"a slow removal":            {ada, values{"user": "ada", "cart": 2}, values{"user": "ada"}, slow},
		"a visitor's page view":     {values{}, ada, values{}, other},
		"a flash is read":           {values{"f": []any{1}}, values{"f": []any{1}, "user": "ada"}, values{}, other},
		"two changes":               {ada, values{"user": "ada", "cart": 1, "otp": true}, values{"user": "bob", "cart": 1}, slow},
		"a change within another":   {ada, values{"user": "bob", "cart": 2}, values{"user": "ada", "cart": 3}, other},
		"a list":                    {values{"roles": []string{"a"}}, values{}, values{"roles": []string{"a"}, "n": 1}, other},
		"not a number":              {values{"x": math.NaN()}, values{"x": 1}, values{"x": math.NaN()}, other},
	}
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 2, nil)
		a, b := open(t.T, nodes[0]), open(t.T, nodes[1])
		for _, b.AlwaysWait = range []bool{false, true} {
			for name, c := range cases {
				cookie := begin(t.T, a, nil).saveValues(c.read)
				slow := begin(t.T, b, cookie)
				begin(t.T, a, cookie).saveValues(c.other)
				want := c.other
				if c.slowStays {
					want = c.slow
				}
				for range 2 {
					slow.Values, slow.Options.MaxAge = maps.Clone(c.slow), 3600
					if _, err := slow.trySave(); err != nil {
						t.Errorf("%s: %v", name, err)
					}
					if got := begin(t.T, a, cookie).Values; !reflect.DeepEqual(got, want) {
						t.Errorf("%s, AlwaysWait %v: the session has %v, want %v", name, b.AlwaysWait, got, want)
					}
				}
			}
		}
	})
}

// Without UserKey, either removal may be the logout.
func TestTwoRemovals(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		s := open(t.T, harness.StartNodes(t, 1, nil)[0])
		for _, s.UserKey = range []string{"", "user"} {
			cookie := begin(t.T, s, nil).saveValues(values{"user": "ada", "next": "/"})
			logout := begin(t.T, s, cookie)
			begin(t.T, s, cookie).saveValues(values{"user": "ada"})
			delete(logout.Values, "user")
			_, err := logout.trySave()
			if user := begin(t.T, s, cookie).Values["user"]; (err == nil) != (user == nil) || s.UserKey != "" && err != nil {
				t.Errorf("UserKey %q: the user is %v, error %v", s.UserKey, user, err)
			}
		}
	})
}

// The request that has made a session may be the slow one.
func TestSlowSaveKeepsAnotherUser(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		s := open(t.T, harness.StartNodes(t, 1, nil)[0])
		s.User = func(v values) string { return fmt.Sprint(v["user"]) }
		slow := begin(t.T, s, nil)
		cookie := slow.saveValues(values{"user": "ada"})
		begin(t.T, s, cookie).saveValues(values{"user": "bob"})
		slow.Values["cart"] = 1
		if set, err := slow.trySave(); set != nil || err != nil { // its cookie may have another lifetime than bob has chosen
			t.Errorf("cookie %v, error %v; want neither", set, err)
		}
		if list, err := s.Sessions(t.Context(), "bob", ""); len(list) != 1 {
			t.Errorf("bob has %v, error %v", list, err)
		}
	})
}

func TestManySavesOfOneSession(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 2, nil)
		stores := []*Store{open(t.T, nodes[0]), open(t.T, nodes[1])}
		cookie := begin(t.T, stores[0], nil).login(3600)
		var saves sync.WaitGroup
		for i := range 100 {
			saves.Go(func() {
				q := begin(t.T, stores[i%2], cookie)
				q.Values[i] = true
				if _, err := q.trySave(); err != nil {
					t.Error(err)
				}
			})
		}
		saves.Wait()
		wantUser(t.T, stores[0], cookie, "Ada")
	})
}

// A newer replica may have stored a logout with a type that this one does not know.
func TestSlowSaveLeavesWhatItCannotDecode(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		s := open(t.T, harness.StartNodes(t, 1, nil)[0])
		cookie := begin(t.T, s, nil).login(3600)
		slow := begin(t.T, s, cookie)
		if err := s.c.Set(t.Context(), slow.ID, []byte("unknown")); err != nil {
			t.Fatal(err)
		}
		slow.Values["cart"] = 1
		if _, err := slow.trySave(); err == nil {
			t.Error("Save returns nil")
		}
		wantUser(t.T, s, cookie, nil)
	})
}
