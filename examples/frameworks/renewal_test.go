//go:build unix

package frameworks

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"testing"

	"github.com/gin-contrib/sessions"
	"github.com/gin-gonic/gin"
	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/session"
	echosession "github.com/labstack/echo-contrib/v5/session"
	"github.com/labstack/echo/v5"
	"github.com/valyala/fasthttp"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/tests/tools/harness"
)

// ending returns the context with which a handler calls EndSessions, given those that it has.
type ending func(own ...context.Context) context.Context

// passwordServices are those of the manual. Each also has POST /password, which ends ada's sessions and renews its token.
var passwordServices = map[string]func(*cluster.Node, *cluster.Cache[string], ending) (server, error){
	"gin": func(node *cluster.Node, profiles *cluster.Cache[string], choose ending) (server, error) {
		gin.SetMode(gin.TestMode)
		store, err := gorillastore.New(node, "sessions", cookieKey)
		r := ginRoutes(store, profiles)
		r.POST("/password", func(c *gin.Context) {
			stored, err := store.Get(c.Request, "login")
			err = errors.Join(err, store.EndSessions(choose(c, c.Request.Context()), "ada"), store.Renew(c.Request, stored))
			sessions.Default(c).Set("user", "ada")
			c.Status(statusOf(errors.Join(err, sessions.Default(c).Save())))
		})
		return &http.Server{Handler: r}, err
	},
	"echo": func(node *cluster.Node, profiles *cluster.Cache[string], choose ending) (server, error) {
		store, err := gorillastore.New(node, "sessions", cookieKey)
		e := echoRoutes(store, profiles)
		e.POST("/password", func(c *echo.Context) error {
			beforeGet := c.Request().Context()
			s, err := echosession.Get("login", c)
			err = errors.Join(err, store.EndSessions(choose(beforeGet, c.Request().Context()), "ada"), store.Renew(c.Request(), s))
			return c.NoContent(statusOf(errors.Join(err, s.Save(c.Request(), c.Response()))))
		})
		return &http.Server{Handler: e}, err
	},
	"fiber": func(node *cluster.Node, profiles *cluster.Cache[string], choose ending) (server, error) {
		storage, err := openFiberStorage(node)
		app := fiberRoutes(storage, profiles)
		app.Post("/password", func(c fiber.Ctx) error {
			return errors.Join(storage.EndSessions(choose(c, c.Context()), "ada"), session.FromContext(c).Regenerate())
		})
		return &fasthttp.Server{Handler: app.Handler()}, err
	},
}

func statusOf(err error) int {
	if err != nil {
		return http.StatusInternalServerError
	}
	return http.StatusOK
}

func TestOnlyTheRequestThatEndsTheSessionsMayRenew(t *testing.T) {
	for name, open := range passwordServices {
		for choice, want := range []struct{ password, nextPage int }{
			{http.StatusOK, http.StatusOK},
			{http.StatusOK, http.StatusOK},
			{http.StatusInternalServerError, http.StatusUnauthorized}, // as if another request had ended them
		} {
			t.Run(fmt.Sprint(name, choice), func(t *testing.T) {
				node := clustertest.Start(t, 1)[0]
				profiles, err := openProfiles(node, func(_ context.Context, user string) (string, error) { return user, nil })
				must(t, err)
				service, err := open(node, profiles, func(own ...context.Context) context.Context { return append(own, t.Context())[choice] })
				must(t, err)
				ln, err := net.Listen("tcp", "127.0.0.1:0")
				must(t, err)
				defer ln.Close()
				go service.Serve(ln) // ends with the listener
				s := &site{t: t, client: &http.Client{Timeout: harness.Slowest}}
				defer s.client.CloseIdleConnections()
				s.add(&replica{addresses: map[string]string{name: "http://" + ln.Addr().String()}})

				owner, otherDevice := s.logIn(name, "ada"), s.logIn(name, "ada")
				oldCookie := *owner
				owner.call(s.pick(nil), "POST", "/password", want.password)
				owner.call(s.pick(nil), "GET", "/profiles/ada", want.nextPage)
				otherDevice.wantLoggedOut()
				oldCookie.wantLoggedOut()
			})
		}
	}
}
