//go:build unix

package frameworks

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/session"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/fiberstore"
	"github.com/peercache/peercache/tests/tools/harness"
)

// fiberSite runs handlers with the sessions of Fiber v3.
type fiberSite struct {
	t       *testing.T
	storage *fiberstore.Storage
	store   *session.Store
}

func newFiberSite(t *testing.T) fiberSite {
	storage, err := openFiberStorage(clustertest.Start(t, 1)[0])
	must(t, err)
	return fiberSite{t, storage, session.NewStore(session.Config{Storage: storage})}
}

// visit runs a handler in a request that has the cookie of this ID, and returns the handler's error.
func (f fiberSite) visit(id string, handler func(fiber.Ctx, *session.Session) error) error {
	result := make(chan error, 1)
	app := fiber.New()
	app.Get("/", func(c fiber.Ctx) error {
		s, err := f.store.Get(c)
		if err == nil {
			err = handler(c, s)
		}
		result <- err
		return nil
	})
	r := httptest.NewRequest("GET", "/", nil)
	r.AddCookie(&http.Cookie{Name: "session_id", Value: id})
	if _, err := app.Test(r, fiber.TestConfig{Timeout: harness.Slowest}); err != nil {
		return err
	}
	return <-result
}

func (f fiberSite) logIn(user string) (id string) {
	err := f.visit("", func(_ fiber.Ctx, s *session.Session) error {
		id = s.ID()
		s.Set("user", user)
		return s.Save()
	})
	if err != nil {
		f.t.Error(err)
	}
	return id
}

// holds reports whether a user has the session with this ID, and how many she has.
func (f fiberSite) holds(user, id string) (holds bool, sessions int) {
	list, err := f.storage.Sessions(f.t.Context(), user, id)
	must(f.t, err)
	for _, s := range list {
		holds = holds || s.Current
	}
	return holds, len(list)
}

// fiberRenewals are ways to keep a user under a new session. Each returns the session in which the handler then puts her.
var fiberRenewals = map[string]func(fiberSite, fiber.Ctx, *session.Session) (*session.Session, error){
	"Regenerate": func(_ fiberSite, _ fiber.Ctx, s *session.Session) (*session.Session, error) {
		return s, s.Regenerate()
	},
	"Reset": func(_ fiberSite, _ fiber.Ctx, s *session.Session) (*session.Session, error) {
		return s, s.Reset()
	},
	"Destroy, which keeps the ID": func(_ fiberSite, _ fiber.Ctx, s *session.Session) (*session.Session, error) {
		return s, s.Destroy()
	},
	"Destroy and Get": func(f fiberSite, c fiber.Ctx, s *session.Session) (*session.Session, error) {
		if err := s.Destroy(); err != nil {
			return nil, err
		}
		return f.store.Get(c)
	},
	"a copy into a new session": func(f fiberSite, c fiber.Ctx, _ *session.Session) (*session.Session, error) {
		c.Request().Header.DelCookie("session_id")
		return f.store.Get(c)
	},
	"a copy into a guest's session": func(f fiberSite, c fiber.Ctx, _ *session.Session) (*session.Session, error) {
		c.Request().Header.SetCookie("session_id", f.logIn(""))
		return f.store.Get(c)
	},
	"Regenerate after reading many sessions": func(f fiberSite, c fiber.Ctx, s *session.Session) (*session.Session, error) {
		for range 100 { // more than a request records
			if _, err := f.store.GetByID(c, f.logIn("bob")); err != nil {
				return nil, err
			}
		}
		return s, s.RegenerateWithContext(c)
	},
}

func TestNoWayOfRenewingOutlivesEndSessionsInFiber(t *testing.T) {
	f := newFiberSite(t)
	for name, renew := range fiberRenewals {
		for _, ender := range []string{"nobody", "the handler", "another request"} {
			// Each case has its own user, because on a busy machine a new call of EndSessions makes earlier ones seem later.
			user := name + ender
			var id string
			err := f.visit(f.logIn(user), func(c fiber.Ctx, old *session.Session) error {
				s, err := renew(f, c, old)
				if err != nil {
					return err
				}
				switch ender {
				case "the handler":
					err = f.storage.EndSessions(c, user)
				case "another request":
					err = f.storage.EndSessions(t.Context(), user)
				}
				id = s.ID()
				s.Set("user", user)
				return errors.Join(err, s.Save())
			})
			holds, sessions := f.holds(user, id)
			isRight := err == nil && holds
			if ender == "another request" {
				isRight = errors.Is(err, cluster.ErrDeleted) && sessions == 0
			}
			if !isRight {
				t.Errorf("%s, while %s ends the sessions: %d sessions, error %v", name, ender, sessions, err)
			}
		}
	}
}

// A later login of the user, which the handler reads for a list of devices, does not hide the session that it renews.
func TestListOfDevicesHidesNoRenewalInFiber(t *testing.T) {
	f := newFiberSite(t)
	err := f.visit(f.logIn("ada"), func(c fiber.Ctx, s *session.Session) error {
		endErr := f.storage.EndSessions(t.Context(), "ada")
		_, readErr := f.store.GetByID(c, f.logIn("ada"))
		resetErr := s.Reset()
		if err := errors.Join(endErr, readErr, resetErr); err != nil {
			t.Error(err)
		}
		s.Set("user", "ada")
		return s.Save()
	})
	if _, sessions := f.holds("ada", ""); !errors.Is(err, cluster.ErrDeleted) || sessions != 1 {
		t.Errorf("%d sessions, error %v", sessions, err)
	}
}

// If another session of the same lock has changed, Regenerate reads its own again, and stores nothing if that has ended.
// So only EndOtherSessions keeps the caller logged in on a busy replica.
func TestNewPasswordOnABusyReplicaOfFiber(t *testing.T) {
	f := newFiberSite(t)
	f.logIn("ada")
	var id string
	must(t, f.visit(f.logIn("ada"), func(c fiber.Ctx, s *session.Session) error {
		for i := range 1500 { // enough to reach each of Fiber's 64 locks
			if err := f.store.Delete(context.Background(), fmt.Sprint(i)); err != nil {
				return err
			}
		}
		err := errors.Join(f.storage.EndOtherSessions(c, "ada", s.ID()), s.Regenerate())
		id = s.ID()
		return errors.Join(err, s.Save())
	}))
	if holds, sessions := f.holds("ada", id); !holds || sessions != 1 {
		t.Errorf("the caller's session holds: %v, among %d", holds, sessions)
	}
}
