package daemon

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/dashboard"
	"github.com/peercache/peercache/metrics"
)

// startingHandler answers HTTP requests while the node starts, and afterwards passes them to the api. If the node waits
// because of its data directory, the web page, the status and the metrics report that wait.
type startingHandler struct {
	name  string // the node's name; may be empty
	token string
	redis *redisListener

	wait atomic.Pointer[cluster.DataWaiting] // nil while the node does not wait
	api  atomic.Pointer[api]
}

// onDataWait is the node's Config.OnDataWait.
func (h *startingHandler) onDataWait(w cluster.DataWaiting) {
	if len(w.Nodes) == 0 && !w.Clock {
		h.wait.Store(nil)
		return
	}
	h.wait.Store(&w)
	h.redis.refuseAfter(redisDataTimeout)
}

func (h *startingHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if a := h.api.Load(); a != nil {
		a.ServeHTTP(w, r)
		return
	}
	w.Header().Set("X-Content-Type-Options", "nosniff")
	wait := h.wait.Load()
	switch path := r.URL.Path; {
	case path == "/healthz":
		answer(w, http.StatusOK, map[string]string{"status": "ok"})
	case path == "/": // the page itself is static, and polls until the node serves
		h.page(cluster.DataWaiting{}).ServeHTTP(w, r)
	case wait != nil && (path == "/state" || path == "/status" || path == "/verdict" || path == "/metrics"):
		h.serveWait(w, r, wait)
	default:
		answer(w, http.StatusServiceUnavailable, &problem{Code: "not_ready", Message: startingMessage(wait)})
	}
}

func (h *startingHandler) page(wait cluster.DataWaiting) http.Handler {
	guard := &api{token: h.token}
	return dashboard.Options{Allow: guard.mayView}.Waiting(h.name, wait)
}

// serveWait answers a request for the status or the metrics of a node that waits at startup. It applies the same access
// checks as the api.
func (h *startingHandler) serveWait(w http.ResponseWriter, r *http.Request, wait *cluster.DataWaiting) {
	guard := api{token: h.token}
	err := guard.admit(r)
	if err == nil {
		err = admitted(r)
	}
	if err != nil {
		refuse(w, problemOf(err))
		return
	}
	if r.URL.Path != "/metrics" {
		h.page(*wait).ServeHTTP(w, r)
		return
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(metrics.NewWaitingCollector(*wait))
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(w, r)
}

// startingMessage describes what a starting node waits for. Probes without a token see it, so it omits the snapshot's path.
func startingMessage(wait *cluster.DataWaiting) string {
	if wait == nil {
		return "the node is starting"
	}
	what := strings.Join(wait.Nodes, ", ")
	if wait.Clock {
		what = "its clock"
	}
	left := max(time.Until(wait.Until), 0).Round(time.Second)
	return fmt.Sprintf("the node is starting: it waits for %s, %v more at most; its status says what to do", what, left)
}
