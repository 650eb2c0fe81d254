package frameworks

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/go-chi/chi/v5"
	fiber2 "github.com/gofiber/fiber/v2"
	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/adaptor"
	"github.com/labstack/echo/v4"
	"github.com/valyala/fasthttp"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// router leaves something pooled in a context that looks plain.
type router struct {
	serve    func(tenant string)
	tenantOf func(context.Context) string
}

// ownEcho is an application's own context, as Echo's guide has it.
type ownEcho struct{ echo.Context }

func routers(handle func(context.Context)) map[string]router {
	gin.SetMode(gin.ReleaseMode)
	plain := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { handle(r.Context()) })
	asValue := func(parent context.Context, request any) { handle(context.WithValue(parent, nestedKey{}, request)) }
	inEcho := func(ctx context.Context) string { return ctx.Value(nestedKey{}).(echo.Context).Param("tenant") }
	inChi := func(ctx context.Context) string { return chi.URLParamFromCtx(ctx, "tenant") }

	onChi := chi.NewRouter()
	onChi.Get("/{tenant}", plain)

	onGin := gin.New()
	onGin.ContextWithFallback = true
	onGin.GET("/:tenant", func(c *gin.Context) { handle(c) })
	aboveGin := chi.NewRouter()
	aboveGin.Handle("/{tenant}", onGin)

	onEcho, onOwnEcho := echo.New(), echo.New()
	onEcho.GET("/:tenant", func(c echo.Context) error {
		asValue(c.Request().Context(), c)
		return nil
	})
	onOwnEcho.GET("/:tenant", func(c echo.Context) error {
		asValue(c.Request().Context(), &ownEcho{c})
		return nil
	})

	onFiber := fiber.New()
	onFiber.Get("/:tenant", func(c fiber.Ctx) error {
		c.Locals("tenant", c.Params("tenant"))
		return c.Next()
	}, adaptor.HTTPHandler(plain))

	onFiber2 := fiber2.New()
	onFiber2.Get("/:tenant", func(c *fiber2.Ctx) error {
		asValue(c.UserContext(), c)
		return nil
	})

	return map[string]router{
		"chi":                  {overHTTP(onChi), inChi},
		"Gin below chi":        {overHTTP(aboveGin), inChi},
		"Echo":                 {overHTTP(onEcho), inEcho},
		"own type for Echo":    {overHTTP(onOwnEcho), inEcho},
		"net/http below Fiber": {overFastHTTP(onFiber.Handler()), func(ctx context.Context) string { return ctx.Value("tenant").(string) }},
		"Fiber 2": {overFastHTTP(onFiber2.Handler()), func(ctx context.Context) string {
			return ctx.Value(nestedKey{}).(*fiber2.Ctx).Params("tenant")
		}},
	}
}

func overHTTP(handler http.Handler) func(tenant string) {
	return func(tenant string) {
		handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/"+tenant, nil))
	}
}

func overFastHTTP(handler fasthttp.RequestHandler) func(tenant string) {
	server := &fasthttp.Server{Handler: handler, NoDefaultDate: true}
	return func(tenant string) {
		browser, conn := net.Pipe()
		go func() { // ends when the server closes the connection
			fmt.Fprintf(browser, "GET /%s HTTP/1.0\r\nHost: shop\r\n\r\n", tenant)
			_, _ = io.Copy(io.Discard, browser)
		}()
		_ = server.ServeConn(conn) // the tests count the answers
	}
}

// Four tenants read their own pages. The loader looks at its context late, when another request may have the pooled object.
func TestRefreshKeepsEachTenantsPage(t *testing.T) {
	type tenantKey struct{}
	const rounds, loadTakes = 10, 300 * time.Millisecond
	tenants := []string{"ann", "bob", "cem", "dee"}
	var handle func(context.Context)
	all := routers(func(ctx context.Context) { handle(ctx) })
	for name, r := range all {
		for _, copies := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", LoadContext ", copies), func(t *testing.T) {
				tenantOf, options := r.tenantOf, cluster.Options[string]{Fresh: time.Second}
				if copies {
					tenantOf = func(ctx context.Context) string { return ctx.Value(tenantKey{}).(string) }
					options.LoadContext = func(ctx context.Context) context.Context {
						return context.WithValue(context.Background(), tenantKey{}, strings.Clone(r.tenantOf(ctx)))
					}
				}
				options.Load = func(ctx context.Context, _ string) (string, error) {
					time.Sleep(loadTakes)
					return fmt.Sprint(tenantOf(ctx), " at ", time.Now().UnixMilli()), nil
				}
				wrong, waits, seen := 0, 0, map[string]bool{}
				harness.Virtual(t, func(t *harness.Bubble) {
					pages := harness.OpenEach(t, harness.StartNodes(t, 1, nil), "pages", options)[0]
					handle = func(ctx context.Context) {
						tenant, begun := r.tenantOf(ctx), time.Now()
						page, err := pages.Get(ctx, tenant)
						if err != nil {
							t.Error(err)
						}
						if !strings.HasPrefix(page, tenant) {
							wrong++
						}
						if time.Since(begun) >= loadTakes {
							waits++
						}
						seen[page] = true
					}
					for range rounds {
						for _, tenant := range tenants {
							r.serve(tenant)
						}
						time.Sleep(2 * time.Second)
					}
				})
				if wrong > 0 {
					t.Errorf("%d of %d answers have another tenant's page", wrong, rounds*len(tenants))
				}
				if len(seen) < (rounds-1)*len(tenants) {
					t.Errorf("%d different pages: want a refresh for each tenant in each round", len(seen))
				}
				if copies && waits != len(tenants) {
					t.Errorf("%d calls have waited for a loader, want only each tenant's first", waits)
				}
			})
		}
	}
}
