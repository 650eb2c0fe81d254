package frameworks

import (
	"net/http"
	"testing"

	"github.com/gorilla/sessions"
	"github.com/labstack/echo-contrib/session"
	"github.com/labstack/echo/v4"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/tests/tools/logintest"
)

func TestEchoV4(t *testing.T) {
	logintest.Play(t, func(node *cluster.Node, work func()) http.Handler {
		store, err := gorillastore.New(node, "sessions", []byte("the same on every replica"))
		if err != nil {
			t.Fatal(err)
		}
		e := echo.New()
		e.Use(session.Middleware(store))
		change := func(path string, f func(*sessions.Session)) {
			e.GET(path, func(c echo.Context) error {
				s, err := session.Get("login", c)
				if err != nil {
					return err
				}
				f(s)
				return s.Save(c.Request(), c.Response())
			})
		}
		change("/login", func(s *sessions.Session) { s.Values["user"] = "Ada" })
		change("/logout", func(s *sessions.Session) { s.Options.MaxAge = -1 })
		change("/slow", func(s *sessions.Session) {
			work()
			s.Values["cart"] = "tea"
		})
		e.GET("/user", func(c echo.Context) error {
			s, err := session.Get("login", c)
			if err != nil {
				return err
			}
			user, _ := s.Values["user"].(string)
			return c.String(http.StatusOK, user)
		})
		return e
	})
}
