package frameworks

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/ratelimit"
)

func TestGinLimit(t *testing.T) {
	gin.SetMode(gin.TestMode)
	limiter, err := ratelimit.New(clustertest.Start(t, 1)[0], "api", ratelimit.Options{Limit: 1, Per: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	router := gin.New()
	page := func(c *gin.Context) { c.String(http.StatusOK, "the page") }
	router.GET("/readyz", page)
	router.Group("/", ginLimit(limiter, ratelimit.BehindProxies(1))).GET("/page", page)

	for i, step := range []struct {
		forwardedFor, path string
		want               int
	}{
		{"2001:db8:0:1::1", "/page", http.StatusOK},
		{"2001:db8:0:1::2", "/page", http.StatusTooManyRequests},
		{"2001:db8:0:1::2", "/readyz", http.StatusOK},
		{"2001:db8:0:2::1", "/page", http.StatusOK},
		{"198.51.100.1, 192.0.2.2", "/page", http.StatusOK},
		{"198.51.100.2, 192.0.2.2", "/page", http.StatusTooManyRequests}, // the client has forged the first address
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, step.path, nil)
		r.Header.Set("X-Forwarded-For", step.forwardedFor)
		router.ServeHTTP(w, r)
		if served := strings.Contains(w.Body.String(), "the page"); w.Code != step.want || served != (step.want == http.StatusOK) {
			t.Errorf("request %d gets %d, %q; want %d", i, w.Code, w.Body, step.want)
		}
	}
}
