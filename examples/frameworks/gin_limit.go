package frameworks

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/peercache/peercache/ratelimit"
)

func ginLimit(limiter *ratelimit.Limiter, key func(*http.Request) string) gin.HandlerFunc {
	return func(c *gin.Context) {
		passed := false
		pass := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { passed = true })
		limiter.Middleware(key)(pass).ServeHTTP(c.Writer, c.Request)
		if !passed {
			c.Abort()
		}
	}
}
