package frameworks

import (
	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/cache"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
)

func cachePages(storage *fiberstore.Plain) fiber.Handler {
	return cache.New(cache.Config{Storage: storage, Next: func(c fiber.Ctx) bool {
		return c.Response().IsBodyStream() || len(c.Response().Body()) > cluster.DefaultMaxValue
	}})
}
