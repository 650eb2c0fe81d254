//go:build long

package usersessions_test

import (
	"bytes"
	"context"
	"encoding/gob"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/fiberstore"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/internal/usersessions"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/tests/tools/harness"
)

type (
	accountID   int32
	accountName string
)

// keyedStore is a store with the UserKey "user".
type keyedStore struct {
	login func(id any) (isLoggedIn func() bool, err error)
	end   func(ctx context.Context, user string) error
}

func keyedStores(t *harness.Bubble) map[string]keyedStore {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	node := harness.StartNodes(t, 1, nil)[0]
	ofSCS, err := scsstore.New(node, scsstore.Options{UserKey: "user"})
	check(err)
	fiber, err := fiberstore.New(node, fiberstore.Options{UserKey: "user"})
	check(err)
	gorilla, err := gorillastore.New(node, "gorilla", []byte("a key"))
	check(err)
	gorilla.UserKey = "user"
	count := 0
	newToken := func() string {
		count++
		return strings.Repeat("t", count)
	}
	return map[string]keyedStore{
		"scs": {end: ofSCS.EndSessions, login: func(id any) (func() bool, error) {
			token, end := newToken(), time.Now().Add(time.Hour)
			b, err := scs.GobCodec{}.Encode(end, map[string]any{"user": id})
			check(err)
			return func() bool {
				_, found, err := ofSCS.Find(token)
				check(err)
				return found
			}, ofSCS.Commit(token, b, end)
		}},
		"fiber": {end: fiber.EndSessions, login: func(id any) (func() bool, error) {
			token, b := newToken(), new(bytes.Buffer)
			check(gob.NewEncoder(b).Encode(map[any]any{"user": id}))
			return func() bool {
				value, err := fiber.Get(token)
				check(err)
				return value != nil
			}, fiber.Set(token, b.Bytes(), time.Hour)
		}},
		"gorilla": {end: gorilla.EndSessions, login: func(id any) (func() bool, error) {
			r, w := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder()
			session, err := gorilla.New(r, "login")
			check(err)
			session.Values["user"] = id
			return func() bool {
				r := httptest.NewRequest(http.MethodGet, "/", nil)
				r.Header.Set("Cookie", w.Header().Get("Set-Cookie"))
				session, err := gorilla.New(r, "login")
				check(err)
				return !session.IsNew
			}, gorilla.Save(r, w, session)
		}},
	}
}

func TestUserKeyEndsSessionsWithAnyID(t *testing.T) {
	gob.Register(accountID(0))
	gob.Register(accountName(""))
	gob.Register(netip.Addr{})
	ids := map[string]any{
		"ada": "ada", "bob": accountName("bob"), "9007199254740993": int64(1<<53 + 1), "-7": accountID(-7), "0": 0,
		"18446744073709551615": ^uint64(0), "192.0.2.1": netip.MustParseAddr("192.0.2.1"),
	}
	harness.Virtual(t, func(t *harness.Bubble) {
		for name, s := range keyedStores(t) {
			isBystanderIn, err := s.login(8)
			if err != nil {
				t.Fatal(err)
			}
			for user, id := range ids {
				isLoggedIn, err := s.login(id)
				if err != nil || !isLoggedIn() {
					t.Fatalf("%s: the login with a %T fails: %v", name, id, err)
				}
				if err := s.end(t.Context(), user); err != nil || isLoggedIn() || !isBystanderIn() {
					t.Errorf("%s: EndSessions does not end exactly the session with a %T: %v", name, id, err)
				}
			}
			isLoggedIn, err := s.login([]string{"secret"})
			if err == nil || !strings.Contains(err.Error(), "UserKey is a []string") || strings.Contains(err.Error(), "secret") || isLoggedIn() {
				t.Errorf("%s: the login with a slice returns %v", name, err)
			}
		}
	})
}

// JSON decodes every number as a float64.
func TestUserNameOfANumberFromJSON(t *testing.T) {
	for id, want := range map[any]string{42.0: "42", 1e15: "1000000000000000", 1.5: "", float64(1 << 53): "", true: ""} {
		if got, err := usersessions.UserName(id); got != want || (err == nil) != (want != "") {
			t.Errorf("%v gives %q, %v; want %q", id, got, err, want)
		}
	}
}
