package frameworks

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	fiber2 "github.com/gofiber/fiber/v2"
	"github.com/gofiber/fiber/v3"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/tests/tools/harness"
)

// tenantHandler gets a context with the value "tenant", and that tenant as the framework has parsed it.
type tenantHandler func(ctx context.Context, tenant string)

// recyclers returns servers that use the same memory for one request after the other.
func recyclers(handle tenantHandler) map[string]func(tenant string) {
	servers := map[string]func(string){}
	gin.SetMode(gin.ReleaseMode)
	for name, fallback := range map[string]bool{"Gin": false, "Gin with fallback": true} {
		engine := gin.New()
		engine.ContextWithFallback = fallback
		engine.GET("/:tenant", func(c *gin.Context) {
			c.Set("tenant", c.Param("tenant"))
			handle(c, c.Param("tenant"))
		})
		servers[name] = overHTTP(engine)
	}
	v3, v2 := fiber.New(), fiber2.New()
	v3.Get("/:tenant", func(c fiber.Ctx) error {
		c.Locals("tenant", c.Params("tenant"))
		handle(c, c.Params("tenant"))
		return nil
	})
	v2.Get("/:tenant", func(c *fiber2.Ctx) error {
		c.Locals("tenant", c.Params("tenant"))
		handle(c.Context(), c.Params("tenant"))
		return nil
	})
	servers["Fiber"] = overFastHTTP(v3.Handler())
	servers["fasthttp under Fiber 2"] = overFastHTTP(v2.Handler())
	return servers
}

type (
	nestedKey  struct{}
	ownContext struct{ context.Context }
)

// loadOwnTenant looks at its key and its context late, when a loader in the background would see the next request.
func loadOwnTenant(ctx context.Context, key string) (string, error) {
	time.Sleep(300 * time.Millisecond)
	if nested, ok := ctx.Value(nestedKey{}).(context.Context); ok {
		ctx = nested
	}
	return fmt.Sprint(key, " of ", ctx.Value("tenant"), " at ", time.Now().UnixMilli()), nil
}

func TestLoadersSeeTheirOwnRequest(t *testing.T) {
	wrappers := map[string]func(context.Context) context.Context{
		"bare":     func(ctx context.Context) context.Context { return ctx },
		"embedded": func(ctx context.Context) context.Context { return ownContext{ctx} },
		"as a value": func(ctx context.Context) context.Context {
			return context.WithValue(context.Background(), nestedKey{}, ctx)
		},
		"derived": func(ctx context.Context) context.Context {
			return context.WithValue(context.WithoutCancel(ctx), nestedKey{}, "no context")
		},
	}
	var handle tenantHandler
	servers := recyclers(func(ctx context.Context, tenant string) { handle(ctx, tenant) })
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 2, nil)
		for framework, serve := range servers {
			for wrapping, wrap := range wrappers {
				name := framework + ", " + wrapping
				c := harness.OpenEach(t, nodes, name, cluster.Options[string]{Fresh: time.Second, Load: loadOwnTenant})[0]
				seen := map[string]bool{}
				inBackground := strings.HasPrefix(framework, "Gin") && wrapping != "embedded"
				for round, timeout := range []time.Duration{50 * time.Millisecond, 0, time.Minute, 0} {
					handle = func(ctx context.Context, tenant string) {
						ctx = wrap(ctx)
						if timeout > 0 {
							var cancel context.CancelFunc
							ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), timeout)
							defer cancel()
						}
						begun := time.Now()
						v, err := c.Get(ctx, tenant)
						if round == 0 && errors.Is(err, context.DeadlineExceeded) {
							return
						}
						if !strings.HasPrefix(v, tenant+" of "+tenant) {
							t.Errorf("%s: %s gets %q, %v", name, tenant, v, err)
						}
						if waited := time.Since(begun) > 100*time.Millisecond; waited == inBackground {
							t.Errorf("%s: the call has waited for its loader: %v", name, waited)
						}
						seen[v] = true
					}
					serve("ann")
					serve("bob")
					time.Sleep(2 * time.Second)
				}
				if len(seen) != 6 {
					t.Errorf("%s: want a new value for each tenant in each round, got %v", name, seen)
				}
			}
		}
	})
}

// The context of a lock has the request's values, so a loader must not keep it either.
func TestLoadersUnderALockSeeTheirOwnRequest(t *testing.T) {
	var handle tenantHandler
	servers := recyclers(func(ctx context.Context, tenant string) { handle(ctx, tenant) })
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 1, nil)
		locker, err := lock.New(nodes[0], lock.Options{})
		if err != nil {
			t.Fatal(err)
		}
		for framework, serve := range servers {
			c := harness.OpenEach(t, nodes, framework, cluster.Options[string]{Fresh: time.Second, Load: loadOwnTenant})[0]
			handle = func(ctx context.Context, tenant string) {
				held, err := locker.Lock(ctx, tenant)
				if err != nil {
					t.Fatal(err)
				}
				if v, err := c.Get(held.Context(), tenant); !strings.HasPrefix(v, tenant+" of "+tenant) {
					t.Errorf("%s: %s gets %q, %v", framework, tenant, v, err)
				}
				if err := held.Unlock(ctx); err != nil {
					t.Error(err)
				}
			}
			for range 3 { // a load, a refresh, and a read of its result
				serve("ann")
				serve("bob")
				time.Sleep(2 * time.Second)
			}
		}
	})
}
