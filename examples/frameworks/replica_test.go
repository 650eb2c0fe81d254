//go:build unix

package frameworks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"testing"

	"github.com/gin-contrib/sessions"
	"github.com/gin-gonic/gin"
	fiber2 "github.com/gofiber/fiber/v2"
	session2 "github.com/gofiber/fiber/v2/middleware/session"
	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/session"
	echosession "github.com/labstack/echo-contrib/v5/session"
	"github.com/labstack/echo/v5"
	"github.com/valyala/fasthttp"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
	"github.com/peercache/peercache/gorillastore"
)

// A replica is this test program in another process. In one process, Fiber itself would notice a logout.

// These variables have the Join of a replica, and the URL at which its slow requests wait.
const joinVariable, gateVariable = "REPLICA_JOIN", "REPLICA_GATE"

func TestMain(m *testing.M) {
	if os.Getenv(preforkVariable) != "" {
		log.Fatal(runPrefork())
	}
	if os.Getenv(gateVariable) == "" {
		m.Run()
	} else if err := runReplica(); err != nil {
		log.Fatal(err)
	}
}

type server interface{ Serve(net.Listener) error }

// services are those of the manual. Each also has POST /slow, which reads the session, waits at the gate, and saves a change.
var services = map[string]func(*cluster.Node, *cluster.Cache[string]) (server, error){
	"gin": onGin, "echo": onEcho, "fiber": onFiber, "fiber2": onFiber2, "status": onStatus,
}

// runReplica prints its addresses, serves until its input ends, and leaves.
func runReplica() error {
	node, err := cluster.Start(context.Background(), cluster.Config{Join: []string{os.Getenv(joinVariable)}})
	if err != nil {
		return err
	}
	var loads atomic.Int64
	profiles, err := openProfiles(node, func(_ context.Context, user string) (string, error) {
		return fmt.Sprint(user, " ", os.Getpid(), loads.Add(1)), nil
	})
	if err != nil {
		return err
	}
	addresses := map[string]string{"node": node.GossipAddr()}
	for name, open := range services {
		s, err := open(node, profiles)
		if err != nil {
			return err
		}
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		addresses[name] = "http://" + ln.Addr().String()
		go s.Serve(ln) // ends with the process
	}
	if err := json.NewEncoder(os.Stdout).Encode(addresses); err != nil {
		return err
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
	return node.Leave(context.Background())
}

func waitAtGate(user any) {
	res, err := http.Post(fmt.Sprint(os.Getenv(gateVariable), "/", user), "", nil)
	if err != nil {
		log.Fatal(err)
	}
	_ = res.Body.Close()
}

func onStatus(node *cluster.Node, _ *cluster.Cache[string]) (server, error) {
	return &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(node.Stats())
	})}, nil
}

var cookieKey = []byte("the same on every replica")

func onGin(node *cluster.Node, profiles *cluster.Cache[string]) (server, error) {
	gin.SetMode(gin.TestMode)
	store, err := gorillastore.New(node, "sessions", cookieKey)
	r := ginRoutes(store, profiles)
	r.POST("/forget", func(c *gin.Context) {
		s := sessions.Default(c)
		s.Clear()
		if err := s.Save(); err != nil {
			c.String(http.StatusServiceUnavailable, "%v", err)
		}
	})
	r.POST("/slow", func(c *gin.Context) {
		s := sessions.Default(c)
		s.Set("cart", "tea")
		waitAtGate(s.Get("user"))
		if err := s.Save(); err != nil {
			c.String(http.StatusServiceUnavailable, "%v", err)
		}
	})
	return &http.Server{Handler: r}, err
}

func onEcho(node *cluster.Node, profiles *cluster.Cache[string]) (server, error) {
	store, err := gorillastore.New(node, "sessions", cookieKey)
	e := echoRoutes(store, profiles)
	e.POST("/slow", func(c *echo.Context) error {
		s, _ := echosession.Get("login", c) // Save returns the error too
		s.Values["cart"] = "tea"
		waitAtGate(s.Values["user"])
		return s.Save(c.Request(), c.Response())
	})
	return &http.Server{Handler: e}, err
}

func onFiber(node *cluster.Node, profiles *cluster.Cache[string]) (server, error) {
	storage, err := openFiberStorage(node)
	app := fiberRoutes(storage, profiles)
	app.Post("/forget", func(c fiber.Ctx) error {
		session.FromContext(c).Delete("user")
		return nil
	})
	app.Post("/slow", func(c fiber.Ctx) error {
		session.FromContext(c).Set("cart", "tea")
		waitAtGate(session.FromContext(c).Get("user"))
		return nil
	})
	return &fasthttp.Server{Handler: app.Handler()}, err
}

// onFiber2 is the manual's service for the older Fiber, whose sessions are no middleware.
func onFiber2(node *cluster.Node, profiles *cluster.Cache[string]) (server, error) {
	storage, err := fiberstore.New(node, fiberstore.Options{Name: "fiber", UserKey: "user"}) // as the last release has opened it
	app, store := fiber2.New(), session2.New(session2.Config{Storage: storage})
	handle := func(path string, handler func(*fiber2.Ctx, *session2.Session) error) {
		app.All(path, func(c *fiber2.Ctx) error {
			s, err := store.Get(c)
			if err != nil {
				return err
			}
			return handler(c, s)
		})
	}
	handle("/login", func(c *fiber2.Ctx, s *session2.Session) error {
		if err := s.Regenerate(); err != nil {
			return err
		}
		s.Set("user", c.FormValue("user"))
		return s.Save()
	})
	handle("/logout", func(_ *fiber2.Ctx, s *session2.Session) error { return s.Destroy() })
	handle("/slow", func(_ *fiber2.Ctx, s *session2.Session) error {
		s.Set("cart", "tea")
		waitAtGate(s.Get("user"))
		if err := s.Save(); !errors.Is(err, cluster.ErrDeleted) { // the user has logged out meanwhile
			return err
		}
		return nil
	})
	handle("/profiles/:id", func(c *fiber2.Ctx, s *session2.Session) error {
		if s.Get("user") != c.Params("id") {
			return fiber2.ErrUnauthorized
		}
		profile, err := profiles.Get(c.UserContext(), c.Params("id"))
		if err != nil {
			return err
		}
		c.Response().SetBodyString(profile)
		return s.Save()
	})
	return &fasthttp.Server{Handler: app.Handler()}, err
}
