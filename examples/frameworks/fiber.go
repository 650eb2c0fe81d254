package frameworks

import (
	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/session"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
)

func openFiberStorage(node *cluster.Node) (*fiberstore.Storage, error) {
	return fiberstore.New(node, fiberstore.Options{UserKey: "user"}) // so that no overlapping save undoes a login or a logout
}

func fiberRoutes(storage *fiberstore.Storage, profiles *cluster.Cache[string]) *fiber.App {
	app := fiber.New()
	app.Use(session.New(session.Config{Storage: storage, CookieHTTPOnly: true}))
	app.Post("/login", func(c fiber.Ctx) error { // check the password first
		s := session.FromContext(c)
		if err := s.Regenerate(); err != nil { // somebody else may know the old cookie
			return err
		}
		s.Set("user", c.FormValue("user"))
		return nil
	})
	app.Post("/logout", func(c fiber.Ctx) error { return session.FromContext(c).Destroy() })
	app.Get("/profiles/:id", func(c fiber.Ctx) error {
		if session.FromContext(c).Get("user") != c.Params("id") {
			return fiber.ErrUnauthorized
		}
		profile, err := profiles.Get(c, c.Params("id"))
		if cluster.IsMiss(err) {
			return fiber.ErrNotFound
		}
		if err != nil {
			return err
		}
		return c.SendString(profile)
	})
	return app
}
