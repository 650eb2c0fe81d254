package frameworks

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gofiber/fiber/v3"
	"github.com/valyala/fasthttp"

	"github.com/peercache/peercache/tests/tools/harness"
)

// The Fiber service passes its fiber.Ctx. No page may wait for the refresh.
func TestCachedProfileDoesNotWaitForAHangingDatabase(t *testing.T) {
	page := fiber.New().AcquireCtx(&fasthttp.RequestCtx{})
	harness.Virtual(t, func(t *harness.Bubble) {
		var queries atomic.Int64
		profiles, err := openProfiles(harness.StartNodes(t, 1, nil)[0], func(ctx context.Context, user string) (string, error) {
			if queries.Add(1) > 1 {
				<-ctx.Done()
			}
			return user, ctx.Err()
		})
		if err != nil {
			t.Fatal(err)
		}
		for range 5 {
			begun := time.Now()
			profile, err := profiles.Get(page, "ann")
			if waited := time.Since(begun); profile != "ann" || err != nil || waited > 0 {
				t.Errorf("got %q and %v after %v", profile, err, waited)
			}
			time.Sleep(20 * time.Second)
		}
		if queries.Load() != 5 {
			t.Errorf("%d queries, want one for each page", queries.Load())
		}
	})
}
