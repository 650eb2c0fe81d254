package frameworks

import (
	"net/http"

	"github.com/gin-contrib/sessions"
	"github.com/gin-gonic/gin"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gorillastore"
)

type ginStore struct{ *gorillastore.Store }

func (s ginStore) Options(o sessions.Options) { s.Store.Options = o.ToGorillaOptions() }

// ginRoutes checks store.Get itself, because gin-contrib only logs that error. Otherwise a failed read would look like
// an anonymous visitor, and a logout with Clear would silently do nothing.
func ginRoutes(store *gorillastore.Store, profiles *cluster.Cache[string]) *gin.Engine {
	check := func(c *gin.Context, err error) bool {
		if err != nil {
			c.AbortWithError(http.StatusServiceUnavailable, err)
		}
		return err == nil
	}
	store.UserKey = "user" // so that no overlapping save undoes a login or a logout
	r := gin.New()
	r.Use(sessions.Sessions("login", ginStore{store}), func(c *gin.Context) {
		_, err := store.Get(c.Request, "login") // gin-contrib only logs this error
		check(c, err)
	})
	r.POST("/login", func(c *gin.Context) { // check the password first
		stored, _ := store.Get(c.Request, "login")
		if check(c, store.Renew(c.Request, stored)) { // somebody else may know the old cookie
			session := sessions.Default(c)
			session.Set("user", c.PostForm("user"))
			check(c, session.Save())
		}
	})
	r.POST("/logout", func(c *gin.Context) {
		session := sessions.Default(c)
		session.Options(sessions.Options{Path: "/", MaxAge: -1}) // unlike Clear, this also ends a session that was not found
		check(c, session.Save())
	})
	r.GET("/profiles/:id", func(c *gin.Context) {
		if sessions.Default(c).Get("user") != c.Param("id") {
			c.Status(http.StatusUnauthorized)
			return
		}
		profile, err := profiles.Get(c, c.Param("id"))
		if cluster.IsMiss(err) {
			c.Status(http.StatusNotFound)
		} else if check(c, err) {
			c.String(http.StatusOK, "%s", profile)
		}
	})
	return r
}
