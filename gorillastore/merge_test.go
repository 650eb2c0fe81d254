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

func TestSlowSaveStoresOnlyItsOwnChanges(t *testing.T) {
	ada := values{"user": "ada", "cart": 1}
	cases := map[string]struct{ read, other, slow, want values }{
		"logout":                    {ada, values{}, values{"user": "ada", "cart": 2}, values{"cart": 2}},
		"logout and a page view":    {ada, values{}, ada, values{}},
		"logout of one value":       {ada, values{"cart": 1}, values{"user": "ada", "cart": 1, "seen": 1}, values{"cart": 1, "seen": 1}},
		"logout and another login":  {ada, values{"user": "bob", "otp": false}, values{"user": "ada", "cart": 2}, values{"user": "bob", "otp": false, "cart": 2}},
		"logout and a slow login":   {ada, values{}, values{"user": "bob", "cart": 1}, values{"user": "bob"}},
		"a slow logout removes all": {ada, values{"user": "ada", "admin": true}, values{"flash": "bye"}, values{"flash": "bye"}},
		"a slow removal":            {ada, values{"user": "ada", "cart": 2}, values{"user": "ada"}, values{"user": "ada"}},
		"a visitor's page view":     {values{}, ada, values{}, ada},
		"a list":                    {values{"roles": []string{"a"}}, values{}, values{"roles": []string{"a"}, "n": 1}, values{"n": 1}},
		"not a number":              {values{"x": math.NaN()}, values{}, values{"x": math.NaN(), "n": 1}, values{"n": 1}},
	}
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 2, nil)
		a, b := open(t.T, nodes[0]), open(t.T, nodes[1])
		for _, b.AlwaysWait = range []bool{false, true} {
			for name, c := range cases {
				cookie := begin(t.T, a, nil).saveValues(c.read)
				slow := begin(t.T, b, cookie)
				begin(t.T, a, cookie).saveValues(c.other)
				for range 2 {
					slow.saveValues(c.slow)
					if got := begin(t.T, a, cookie).Values; !reflect.DeepEqual(got, c.want) {
						t.Errorf("%s, AlwaysWait %v: the session has %v, want %v", name, b.AlwaysWait, got, c.want)
					}
				}
			}
		}
	})
}

// The request that has made a session may be the slow one. The tag follows the user that is stored.
func TestMergedSessionIsListedForItsUser(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		s := open(t.T, harness.StartNodes(t, 1, nil)[0])
		s.User = func(v values) string { return fmt.Sprint(v["user"]) }
		slow := begin(t.T, s, nil)
		cookie := slow.saveValues(values{"user": "ada"})
		begin(t.T, s, cookie).saveValues(values{"user": "bob"})
		slow.saveValues(values{"user": "ada", "cart": 1})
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
		if got := len(begin(t.T, stores[0], cookie).Values); got != 101 {
			t.Errorf("the session has %d values, want 101", got)
		}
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
