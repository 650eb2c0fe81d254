//go:build unix

package frameworks

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	fiber2 "github.com/gofiber/fiber/v2"
	session2 "github.com/gofiber/fiber/v2/middleware/session"
	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/idempotency"
	"github.com/gofiber/fiber/v3/middleware/limiter"
	"github.com/gofiber/fiber/v3/middleware/session"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/fiberstore"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Each middleware finds on one replica what it has stored on the other.
func TestPlainStorageInFibersMiddleware(t *testing.T) {
	var replicas []*fiber.App
	runs := 0
	for _, node := range clustertest.Start(t, 2) {
		storage, err := fiberstore.NewPlain(node, fiberstore.PlainOptions{})
		must(t, err)
		app := fiber.New()
		run := func(c fiber.Ctx) error {
			runs++
			return c.SendString("done")
		}
		app.Get("/limited", limiter.New(limiter.Config{Storage: storage, Max: 3, Expiration: time.Hour}), run)
		app.Get("/cached", cachePages(storage), run)
		app.Post("/once", idempotency.New(idempotency.Config{Storage: storage}), run)
		replicas = append(replicas, app)
	}
	for _, c := range []struct {
		method, path   string
		runs, answered int
	}{{"GET", "/limited", 3, 3}, {"GET", "/cached", 1, 6}, {"POST", "/once", 1, 6}} {
		runs = 0
		answered := 0
		for i := range 6 {
			r := httptest.NewRequest(c.method, c.path, nil)
			r.Header.Set("X-Idempotency-Key", "00000000-0000-0000-0000-000000000001")
			res, err := replicas[i%2].Test(r, fiber.TestConfig{Timeout: harness.Slowest})
			must(t, err)
			if body, _ := io.ReadAll(res.Body); string(body) == "done" {
				answered++
			}
		}
		if runs != c.runs || answered != c.answered {
			t.Errorf("%s: %d runs and %d answers, want %d and %d", c.path, runs, answered, c.runs, c.answered)
		}
	}
}

func TestLargeAnswersInFibersMiddleware(t *testing.T) {
	node := clustertest.Start(t, 2)[0]
	pages, err := fiberstore.NewPlain(node, fiberstore.PlainOptions{})
	must(t, err)
	answers, err := fiberstore.NewPlain(node, fiberstore.PlainOptions{Name: "answers", NeverEvict: true})
	must(t, err)
	runs := 0
	page := func(c fiber.Ctx) string {
		runs++
		return strings.Repeat("x", fiber.Params[int](c, "size"))
	}
	send := func(c fiber.Ctx) error { return c.SendString(page(c)) }
	app := fiber.New()
	app.Get("/page/:size", cachePages(pages), send)
	app.Get("/stream/:size", cachePages(pages), func(c fiber.Ctx) error {
		text := page(c)
		return c.SendStream(strings.NewReader(text), len(text))
	})
	app.Post("/once/:size", idempotency.New(idempotency.Config{Storage: answers}), send)
	const limit = cluster.DefaultMaxValue
	for _, c := range []struct {
		method, path       string
		size, status, runs int
	}{
		{"GET", "/page/", limit, 200, 1},
		{"GET", "/page/", limit + 1, 200, 2},
		{"GET", "/stream/", limit + 1, 200, 2},
		{"POST", "/once/", 1000, 200, 1},
		{"POST", "/once/", limit + 1, 500, 2},
	} {
		runs = 0
		for range 2 {
			r := httptest.NewRequest(c.method, fmt.Sprint(c.path, c.size), nil)
			r.Header.Set("X-Idempotency-Key", fmt.Sprintf("%036d", c.size))
			res, err := app.Test(r, fiber.TestConfig{Timeout: harness.Slowest})
			must(t, err)
			if body, _ := io.ReadAll(res.Body); res.StatusCode != c.status || c.status == 200 && len(body) != c.size {
				t.Errorf("%+v: status %d with %d bytes", c, res.StatusCode, len(body))
			}
		}
		if runs != c.runs {
			t.Errorf("%+v: %d runs", c, runs)
		}
	}
}

func TestLocalTokensAreFibersKeys(t *testing.T) {
	node := clustertest.Start(t, 3)[0]
	storage, err := fiberstore.New(node, fiberstore.Options{})
	must(t, err)
	app := fiber.New()
	app.Use(session.New(session.Config{Storage: storage, KeyGenerator: storage.LocalTokens(fiberstore.KeyFormat{})}))
	app.Get("/", func(c fiber.Ctx) error {
		session.FromContext(c).Set("user", "ada")
		return nil
	})
	app2 := fiber2.New()
	store2 := session2.New(session2.Config{Storage: storage, KeyGenerator: storage.LocalTokens(fiberstore.KeyFormat{V2: true})})
	app2.Get("/", func(c *fiber2.Ctx) error {
		s, err := store2.Get(c)
		if err != nil {
			return err
		}
		return s.Save()
	})
	const logins = 20
	for range logins {
		_, err := app.Test(httptest.NewRequest("GET", "/", nil), fiber.TestConfig{Timeout: harness.Slowest})
		must(t, err)
		_, err = app2.Test(httptest.NewRequest("GET", "/", nil), -1)
		must(t, err)
	}
	owned := 0
	for key, err := range harness.OpenBytes(t, node, "fiber").Keys(t.Context()) {
		must(t, err)
		if node.Where("fiber", key).Owner == node.Name() {
			owned++
		}
	}
	if owned != 2*logins {
		t.Errorf("the replica owns %d of its %d sessions", owned, 2*logins)
	}
}

// preforkVariable has the address at which this test program serves with prefork.
const preforkVariable = "PREFORK_ADDR"

// runPrefork prints a line in each child that listens.
func runPrefork() error {
	node, err := startWithPrefork(context.Background(), cluster.Config{})
	if err != nil {
		return err
	}
	storage, err := openFiberStorage(node)
	if err != nil {
		return err
	}
	profiles, err := openProfiles(node, func(_ context.Context, user string) (string, error) { return user, nil })
	if err != nil {
		return err
	}
	app := fiberRoutes(storage, profiles)
	app.Get("/child", func(c fiber.Ctx) error {
		return c.SendString(fmt.Sprint(session.FromContext(c).Get("user"), " ", os.Getpid()))
	})
	return app.Listen(os.Getenv(preforkVariable), fiber.ListenConfig{
		EnablePrefork: true, DisableStartupMessage: true, ListenerAddrFunc: func(net.Addr) { fmt.Println("listening") },
	})
}

func TestLoginHoldsInAllChildrenOfPrefork(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux spreads connections over the children")
	}
	const children = 2
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	addr := ln.Addr().String()
	must(t, ln.Close())
	parent := exec.Command(os.Args[0])
	parent.Env = append(os.Environ(), preforkVariable+"="+addr, fmt.Sprint("GOMAXPROCS=", children), "GORACE=halt_on_error=1")
	parent.Stderr, parent.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Setpgid: true}
	output, err := parent.StdoutPipe()
	must(t, err)
	must(t, parent.Start())
	killAll := func() { _ = syscall.Kill(-parent.Process.Pid, syscall.SIGKILL) }
	defer parent.Wait()
	defer killAll()
	defer time.AfterFunc(2*harness.Slowest, killAll).Stop()
	lines := bufio.NewScanner(output)
	for range children {
		if !lines.Scan() {
			t.Fatal("a child has not started")
		}
	}

	client := &http.Client{Timeout: harness.Slowest, Transport: &http.Transport{DisableKeepAlives: true}}
	login, err := client.Post("http://"+addr+"/login", "application/x-www-form-urlencoded", strings.NewReader("user=ada"))
	must(t, err)
	must(t, login.Body.Close())
	answers := make(map[string]bool)
	harness.Eventually(t, "each child has answered", func() bool {
		r, _ := http.NewRequest("GET", "http://"+addr+"/child", nil)
		r.AddCookie(login.Cookies()[0])
		res, err := client.Do(r)
		must(t, err)
		defer res.Body.Close()
		body, _ := io.ReadAll(res.Body)
		if !strings.HasPrefix(string(body), "ada ") {
			t.Fatalf("a child answers %q", body)
		}
		answers[string(body)] = true
		return len(answers) == children
	})
}
