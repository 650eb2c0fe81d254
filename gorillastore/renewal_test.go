package gorillastore

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/gorilla/sessions"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// served returns a request as net/http makes it.
func served(t *testing.T, cookies ...*http.Cookie) *http.Request {
	ctx, end := context.WithCancel(context.WithValue(t.Context(), http.LocalAddrContextKey, new(net.TCPAddr)))
	t.Cleanup(end)
	r := httptest.NewRequestWithContext(ctx, "GET", "/", nil)
	for _, cookie := range cookies {
		r.AddCookie(cookie)
	}
	return r
}

func drop(r *http.Request, session *sessions.Session) error {
	session.Options.MaxAge = -1
	return session.Save(r, httptest.NewRecorder())
}

func copyOf(s *Store, old *sessions.Session, name string) *sessions.Session {
	session := sessions.NewSession(s, name)
	session.Values, session.Options = maps.Clone(old.Values), new(*s.Options)
	return session
}

// renewals are ways to move the values of a session to another ID. Each returns the session that the handler then saves.
var renewals = map[string]func(s *Store, r *http.Request, old *sessions.Session) (*sessions.Session, error){
	"Renew": func(s *Store, r *http.Request, old *sessions.Session) (*sessions.Session, error) {
		return old, s.Renew(r, old)
	},
	"an empty ID": func(_ *Store, _ *http.Request, old *sessions.Session) (*sessions.Session, error) {
		old.ID = ""
		return old, nil
	},
	"a copy": func(s *Store, _ *http.Request, old *sessions.Session) (*sessions.Session, error) {
		return copyOf(s, old, "login"), nil
	},
	"a copy, and a logout of the original": func(s *Store, r *http.Request, old *sessions.Session) (*sessions.Session, error) {
		return copyOf(s, old, "login"), drop(r, old)
	},
	"a logout, and a copy into the session of New": func(s *Store, r *http.Request, old *sessions.Session) (*sessions.Session, error) {
		dropErr := drop(r, old)
		session, err := s.New(r, "login")
		maps.Copy(session.Values, old.Values)
		return session, errors.Join(dropErr, err)
	},
	"a copy into a guest's session": func(s *Store, r *http.Request, old *sessions.Session) (*sessions.Session, error) {
		guest, response := copyOf(s, &sessions.Session{Values: values{}}, "guest"), httptest.NewRecorder()
		if err := guest.Save(r, response); err != nil {
			return nil, err
		}
		r.AddCookie(response.Result().Cookies()[0])
		guest, err := s.Get(r, "guest")
		maps.Copy(guest.Values, old.Values)
		return guest, err
	},
}

func TestNoWayOfRenewingOutlivesEndSessions(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		s := open(t, clustertest.Start(t, 1)[0])
		s.UserKey = "user"
		for _, name := range slices.Sorted(maps.Keys(renewals)) {
			for _, ender := range []string{"nobody", "the handler", "another request"} {
				for _, hasServer := range []bool{true, false} {
					cookie := begin(t, s, nil).saveValues(values{"user": "ada"})
					r := served(t, cookie)
					if !hasServer {
						r = r.WithContext(context.Background())
					}
					old, err := s.Get(r, "login")
					check(t, err)
					session, err := renewals[name](s, r, old)
					check(t, err)
					var wantErr error
					switch ender {
					case "the handler":
						check(t, s.EndSessions(r.Context(), "ada"))
					case "another request":
						check(t, s.EndSessions(served(t).Context(), "ada"))
						wantErr = cluster.ErrDeleted
					}
					err = session.Save(r, httptest.NewRecorder())
					list, listErr := s.Sessions(t.Context(), "ada", session.ID)
					check(t, listErr)
					holds := slices.ContainsFunc(list, func(l Session) bool { return l.Current })
					if !errors.Is(err, wantErr) || wantErr == nil && !holds || wantErr != nil && len(list) > 0 {
						t.Errorf("%s, while %s ends the sessions (a server: %v): %d sessions, error %v", name, ender, hasServer, len(list), err)
					}
					check(t, s.EndSessions(t.Context(), "ada"))
				}
			}
		}
	})
}

// If such a save checked for a renewal, a failed check would delete a valid session.
func TestSaveOfAUsersOwnSessionIsNoRenewal(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		node := clustertest.Start(t, 1)[0]
		s := open(t, node)
		s.UserKey = "user"
		second, response := copyOf(s, &sessions.Session{Values: values{"user": "ada"}}, "second"), httptest.NewRecorder()
		check(t, second.Save(served(t), response))
		r := served(t, begin(t, s, nil).saveValues(values{"user": "ada"}), response.Result().Cookies()[0])
		for _, name := range []string{"login", "second"} {
			session, err := s.Get(r, name)
			check(t, err)
			session.Values["cart"] = "tea"
		}
		check(t, sessions.Save(r, response))
		for name, c := range node.Stats().Caches {
			if name != "sessions" && c.Misses > 0 {
				t.Errorf("the saves have read the cache %s", name)
			}
		}
	})
}
