package frameworks

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/peercache/peercache/ratelimit"
)

func ginLimit(limiter *ratelimit.Limiter) gin.HandlerFunc {
	return func(c *gin.Context) {
		passed := false
		client := func(*http.Request) string { return ratelimit.IPKey(c.ClientIP()) }
		pass := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { passed = true })
		limiter.Middleware(client)(pass).ServeHTTP(c.Writer, c.Request)
		if !passed {
			c.Abort()
		}
	}
}
