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
	const proxy, stranger = "192.0.2.1", "192.0.2.2"
	router := gin.New()
	if err := router.SetTrustedProxies([]string{proxy}); err != nil {
		t.Fatal(err)
	}
	page := func(c *gin.Context) { c.String(http.StatusOK, "the page") }
	router.GET("/readyz", page)
	router.Group("/", ginLimit(limiter)).GET("/page", page)

	for i, step := range []struct {
		from, client, path string
		want               int
	}{
		{proxy, "2001:db8:0:1::1", "/page", http.StatusOK},
		{proxy, "2001:db8:0:1::2", "/page", http.StatusTooManyRequests},
		{proxy, "2001:db8:0:1::2", "/readyz", http.StatusOK},
		{proxy, "2001:db8:0:2::1", "/page", http.StatusOK},
		{stranger, "198.51.100.1", "/page", http.StatusOK},
		{stranger, "198.51.100.2", "/page", http.StatusTooManyRequests},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, step.path, nil)
		r.RemoteAddr = step.from + ":4711"
		r.Header.Set("X-Forwarded-For", step.client)
		router.ServeHTTP(w, r)
		if served := strings.Contains(w.Body.String(), "the page"); w.Code != step.want || served != (step.want == http.StatusOK) {
			t.Errorf("request %d gets %d, %q; want %d", i, w.Code, w.Body, step.want)
		}
	}
}
