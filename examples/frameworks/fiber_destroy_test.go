//go:build unix

package frameworks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	fiber2 "github.com/gofiber/fiber/v2"
	session2 "github.com/gofiber/fiber/v2/middleware/session"
	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/extractors"
	"github.com/gofiber/fiber/v3/middleware/session"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/fiberstore"
	"github.com/peercache/peercache/tests/tools/harness"
)

// These versions of Fiber keep a session's ID after Destroy.
func TestSaveAfterDestroyInFiber(t *testing.T) {
	node := clustertest.Start(t, 3)[0]
	storage, err := fiberstore.New(node, fiberstore.Options{User: func(values map[any]any) string { return fmt.Sprint(values["user"]) }})
	must(t, err)
	app, store := fiber.New(), session.NewStore(session.Config{Storage: storage})
	handle := func(path string, handler func(fiber.Ctx, *session.Session) error) {
		app.Get(path, func(c fiber.Ctx) error {
			s, err := store.Get(c)
			if err != nil {
				return err
			}
			defer s.Release()
			return handler(c, s)
		})
	}
	logIn := func(c fiber.Ctx, s *session.Session) error {
		err := s.Destroy()
		s.Set("user", c.Query("user"))
		return errors.Join(err, s.Save())
	}
	handle("/login", logIn)
	handle("/user", func(c fiber.Ctx, s *session.Session) error {
		return c.SendString(fmt.Sprint(s.Get("user"), " ", s.Fresh()))
	})
	handle("/logout", func(_ fiber.Ctx, s *session.Session) error { return errors.Join(s.Destroy(), s.Save()) })
	handle("/ended", func(c fiber.Ctx, s *session.Session) error { // another request ends the session between two saves
		err := errors.Join(logIn(c, s), storage.Delete("session:"+s.ID()))
		s.Set("cart", "tea")
		return errors.Join(err, s.Save())
	})
	handle("/deleted", func(c fiber.Ctx, s *session.Session) error { // the session does not know of its end
		return errors.Join(storage.DeleteWithContext(c, "session:"+s.ID()), s.Save())
	})
	var cookies []*http.Cookie
	get := func(path string) string {
		r := httptest.NewRequest("GET", path, nil)
		for _, cookie := range cookies {
			r.AddCookie(cookie)
		}
		res, err := app.Test(r, fiber.TestConfig{Timeout: harness.Slowest})
		must(t, err)
		body, _ := io.ReadAll(res.Body)
		if res.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s", path, body)
		}
		if len(res.Cookies()) > 0 {
			cookies = res.Cookies()
		}
		return string(body)
	}
	const nobody = "<nil> true"
	for range 5 { // the sessions have different owners
		for _, step := range [][2]string{
			{"/login?user=ada", "ada false"},
			{"/login?user=ada", "ada false"},
			{"/login?user=bob", "bob false"},
			{"/logout", nobody},
			{"/login?user=ada", "ada false"},
			{"/deleted", nobody},
			{"/ended?user=ada", nobody},
		} {
			get(step[0])
			if got := get("/user"); got != step[1] {
				t.Fatalf("after %s, the user and Fresh are %s, want %s", step[0], got, step[1])
			}
		}
	}
	must(t, storage.EndSessions(t.Context(), "ada"))
	get("/login?user=ada")
	if list, err := storage.Sessions(t.Context(), "ada", ""); err != nil || len(list) != 1 {
		t.Errorf("the user has the sessions %v, error %v", list, err)
	}

	app2, store2 := fiber2.New(), session2.New(session2.Config{Storage: storage})
	saved := make(chan error, 1)
	app2.Get("/:step", func(c *fiber2.Ctx) error {
		s, err := store2.Get(c)
		if err == nil {
			err = s.Destroy()
		}
		if err == nil && c.Params("step") == "login" {
			s.Set("user", "ada")
		}
		saved <- errors.Join(err, s.Save())
		return nil
	})
	for path, want := range map[string]error{"/login": cluster.ErrDeleted, "/logout": nil} {
		_, err := app2.Test(httptest.NewRequest("GET", path, nil), -1)
		must(t, err)
		if err := <-saved; !errors.Is(err, want) {
			t.Errorf("with Fiber v2, %s returns %v, want %v", path, err, want)
		}
	}
}

// A save after a deletion undoes no logout, and loses no login without an error.
func TestSaveAfterDeletionInFiber(t *testing.T) {
	storage, err := fiberstore.New(clustertest.Start(t, 1)[0], fiberstore.Options{})
	must(t, err)
	for _, source := range []struct {
		extractor      extractors.Extractor
		header, prefix string
	}{
		{extractors.FromCookie("id"), "Cookie", "id="},
		{extractors.FromHeader("X-Id"), "X-Id", ""},
	} {
		for _, c := range []struct {
			name     string
			end      func(fiber.Ctx, *session.Session) error
			derives  bool // the save has another context than the request
			isStored bool
			want     error
		}{
			{name: "Destroy", end: func(_ fiber.Ctx, s *session.Session) error { return s.Destroy() }, isStored: true},
			{name: "Destroy and a derived context", end: func(_ fiber.Ctx, s *session.Session) error { return s.Destroy() }, derives: true, want: cluster.ErrDeleted},
			{name: "DestroyWithContext", end: func(_ fiber.Ctx, s *session.Session) error { return s.DestroyWithContext(t.Context()) }, want: cluster.ErrDeleted},
			{name: "its own logout", end: func(c fiber.Ctx, s *session.Session) error { return storage.DeleteWithContext(c, "session:"+s.ID()) }},
			{name: "another logout", end: func(_ fiber.Ctx, s *session.Session) error { return storage.Delete("session:" + s.ID()) }},
		} {
			app, store := fiber.New(), session.NewStore(session.Config{Storage: storage, Extractor: source.extractor})
			ids, saved := make(chan string, 2), make(chan error, 2)
			app.Get("/", func(request fiber.Ctx) error {
				s, err := store.Get(request)
				if err != nil {
					return err
				}
				defer s.Release()
				var ctx context.Context = request
				if !s.Fresh() {
					err = c.end(request, s)
				}
				if c.derives {
					ctx = context.WithoutCancel(ctx)
				}
				s.Set("user", "ada")
				ids <- strings.Clone(s.ID())
				saved <- errors.Join(err, s.SaveWithContext(ctx))
				return nil
			})
			visit := func(id string) (string, error) {
				r := httptest.NewRequest("GET", "/", nil)
				r.Header.Set(source.header, source.prefix+id)
				_, err := app.Test(r, fiber.TestConfig{Timeout: harness.Slowest})
				must(t, err)
				return <-ids, <-saved
			}
			id, err := visit("")
			must(t, err)
			_, err = visit(id)
			if stored, _ := storage.Get("session:" + id); !errors.Is(err, c.want) || (stored != nil) != c.isStored {
				t.Errorf("with %s, a save after %s returns %v, and is stored: %t", source.header, c.name, err, stored != nil)
			}
		}
	}
}

// Destroy leaves an ID in the query alone, so it cannot be told from a logout.
func TestFiberKeepsALogoutWithTheIDInTheQuery(t *testing.T) {
	storage, err := fiberstore.New(clustertest.Start(t, 1)[0], fiberstore.Options{})
	must(t, err)
	app, store := fiber.New(), session.NewStore(session.Config{Storage: storage, Extractor: extractors.FromQuery("id")})
	ids, saved := make(chan string, 2), make(chan error, 2)
	app.Get("/", func(request fiber.Ctx) error {
		s, err := store.Get(request)
		if err != nil {
			return err
		}
		defer s.Release()
		if !s.Fresh() {
			err = storage.DeleteWithContext(request, "session:"+s.ID())
		}
		s.Set("user", "ada")
		ids <- strings.Clone(s.ID())
		saved <- errors.Join(err, s.SaveWithContext(request))
		return nil
	})
	var id string
	for _, want := range []error{nil, cluster.ErrDeleted} {
		_, err := app.Test(httptest.NewRequest("GET", "/?id="+id, nil), fiber.TestConfig{Timeout: harness.Slowest})
		must(t, err)
		id = <-ids
		if err := <-saved; !errors.Is(err, want) {
			t.Errorf("the save returns %v, want %v", err, want)
		}
	}
	if stored, _ := storage.Get("session:" + id); stored != nil {
		t.Error("the session is back after its logout")
	}
}

// Destroy leaves an ID in the header Authorization, so a login that follows cannot be told from a slow request.
func TestFiberLosesNoLoginWithTheIDInAuthorization(t *testing.T) {
	storage, err := fiberstore.New(clustertest.Start(t, 1)[0], fiberstore.Options{UserKey: "user"})
	must(t, err)
	destroy := func(s *session.Session) error { return s.Destroy() }
	for _, scheme := range []string{"Bearer", ""} {
		for _, c := range []struct {
			name     string
			end      func(*session.Session) error
			logsIn   bool
			isStored bool
			want     error
		}{
			{name: "a login with Destroy", end: destroy, logsIn: true, want: cluster.ErrDeleted},
			{name: "a login with Regenerate", end: (*session.Session).Regenerate, logsIn: true, isStored: true},
			{name: "a logout", end: destroy},
			{name: "a slow request", end: func(s *session.Session) error { return storage.Delete("session:" + s.ID()) }},
		} {
			app, store := fiber.New(), session.NewStore(session.Config{Storage: storage, Extractor: extractors.FromAuthHeader(scheme)})
			ids, saved := make(chan string, 2), make(chan error, 2)
			app.Get("/", func(request fiber.Ctx) error {
				s, err := store.Get(request)
				if err != nil {
					return err
				}
				defer s.Release()
				isFirst := s.Fresh()
				if !isFirst {
					err = c.end(s)
				}
				if isFirst || c.logsIn {
					s.Set("user", "ada")
				}
				ids <- strings.Clone(s.ID())
				saved <- errors.Join(err, s.Save())
				return nil
			})
			var id string
			for _, want := range []error{nil, c.want} {
				r := httptest.NewRequest("GET", "/", nil)
				r.Header.Set("Authorization", strings.TrimSpace(scheme+" "+id))
				_, err := app.Test(r, fiber.TestConfig{Timeout: harness.Slowest})
				must(t, err)
				id = <-ids
				if err := <-saved; !errors.Is(err, want) {
					t.Errorf("scheme %q: %s returns %v, want %v", scheme, c.name, err, want)
				}
			}
			if stored, _ := storage.Get("session:" + id); (stored != nil) != c.isStored {
				t.Errorf("scheme %q: after %s, the session is stored: %t", scheme, c.name, stored != nil)
			}
		}
	}
}
