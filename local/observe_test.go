package local_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/dashboard"
	"github.com/peercache/peercache/metrics"
	"github.com/peercache/peercache/tests/tools/harness"
)

// steps notes the ended steps of the cache "products".
type steps struct {
	mu    sync.Mutex // guards ended
	ended []string
}

func (s *steps) Begin(ctx context.Context, step *cluster.Step) (context.Context, func(error)) {
	if step.Cache != "products" {
		return ctx, nil
	}
	name := step.Name
	return ctx, func(err error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.ended = append(s.ended, fmt.Sprint(name, " ", err))
	}
}

func TestCacheIsShownBesideTheOthers(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		observer, db := new(steps), new(table)
		n := clustertest.Start(t, 1, func(c *cluster.Config) { c.Observer = observer })[0]
		page := dashboard.New(n, dashboard.Options{Allow: func(*http.Request) bool { return true }})
		db.reloaded(t, open(t, n, options{Load: db.load}), 1, 1, 1)
		synctest.Wait()

		slices.Sort(observer.ended)
		if !slices.Equal(observer.ended, []string{"get <nil>", "load <nil>"}) {
			t.Errorf("the observer has seen %q", observer.ended)
		}

		registry, scraped := prometheus.NewRegistry(), httptest.NewRecorder()
		registry.MustRegister(metrics.NewCollector(n))
		promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(scraped, httptest.NewRequest("GET", "/", nil))
		for _, want := range []string{`hits_total{cache="products",source="owned"} 2`, `loads_total{cache="products"} 1`, `entries{cache="products"} 1`} {
			if !strings.Contains(scraped.Body.String(), want) {
				t.Errorf("the metrics lack %s", want)
			}
		}

		state := httptest.NewRecorder()
		page.ServeHTTP(state, httptest.NewRequest("GET", "http://localhost/state", nil))
		for _, want := range []string{`"name":"products","entries":1,"bytes":0,"hits":2,"misses":1`, `"local":true`} {
			if !strings.Contains(state.Body.String(), want) {
				t.Errorf("the dashboard lacks %s in %s", want, state.Body)
			}
		}
	})
}
