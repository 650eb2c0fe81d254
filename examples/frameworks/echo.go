package frameworks

import (
	"net/http"

	"github.com/labstack/echo-contrib/v5/session"
	"github.com/labstack/echo/v5"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gorillastore"
)

func echoRoutes(store *gorillastore.Store, profiles *cluster.Cache[string]) *echo.Echo {
	store.UserKey = "user" // so that no overlapping save undoes a login or a logout
	e := echo.New()
	e.Use(session.Middleware(store))
	e.POST("/login", func(c *echo.Context) error { // check the password first
		s, _ := session.Get("login", c) // a login and a logout work even if the read has failed
		if err := store.Renew(c.Request(), s); err != nil {
			return err
		}
		s.Values["user"] = c.FormValue("user")
		return s.Save(c.Request(), c.Response())
	})
	e.POST("/logout", func(c *echo.Context) error {
		s, _ := session.Get("login", c)
		s.Options.MaxAge = -1
		return s.Save(c.Request(), c.Response())
	})
	e.GET("/profiles/:id", func(c *echo.Context) error {
		s, err := session.Get("login", c)
		if err != nil {
			return err
		}
		if s.Values["user"] != c.Param("id") {
			return echo.ErrUnauthorized
		}
		profile, err := profiles.Get(c.Request().Context(), c.Param("id"))
		if cluster.IsMiss(err) {
			return echo.ErrNotFound
		}
		if err != nil {
			return err
		}
		return c.String(http.StatusOK, profile)
	})
	return e
}
