//go:build long

package daemon

import (
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

func TestWaitingNodeAnswers(t *testing.T) {
	const file, token = "5f0c1e77a2b94d30", "the token"
	h := &startingHandler{name: "a", token: token}
	want := func(path, token string, status int, says string) {
		t.Helper()
		r, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+token)
		h.ServeHTTP(w, r)
		got := w.Body.String()
		if w.Code != status || !strings.Contains(got, says) || token == "" && strings.Contains(got, file) {
			t.Errorf("%s: %d %.500s, want %d with %q", path, w.Code, got, status, says)
		}
	}
	h.onDataWait(cluster.DataWaiting{Nodes: []string{"c"}, Until: time.Now().Add(time.Minute), File: file})
	want("/status", token, http.StatusOK, "a waits for c")
	want("/verdict", token, http.StatusOK, "waits_at_start")
	want("/state", token, http.StatusOK, `"starting":true`)
	want("/metrics", token, http.StatusOK, "\npeercache_ready 0\n")
	want("/metrics", token, http.StatusOK, `peercache_start_waiting_for{node="c"} 1`)
	want("/metrics", token, http.StatusOK, `peercache_start_wait_seconds{file="`+file+`",then="set_aside"}`)
	want("/v1/stats", token, http.StatusServiceUnavailable, "waits for c")
	want("/", "", http.StatusOK, "<html")
	want("/readyz", "", http.StatusServiceUnavailable, "waits for c")
	for _, path := range []string{"/status", "/state", "/verdict", "/metrics"} {
		want(path, "", http.StatusUnauthorized, "token")
	}
	h.onDataWait(cluster.DataWaiting{})
	want("/status", token, http.StatusServiceUnavailable, `"the node is starting"`)
}

// Each command gets one error while the node starts. Then that connection is closed, and a new one is served.
func TestRedisCommandsFailWhileStarting(t *testing.T) {
	r, err := listenRedis(t.Context(), redisConfig{addr: "127.0.0.1:0"}, 10, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer r.stop(t.Context())
	early := dialRedis(t, r.addr())
	early.send("SELECT 1")
	early.send("SET k " + strings.Repeat("v", 10_000))
	_, _ = io.WriteString(early, "PING\r\n")
	r.refuseAfter(0)
	for range 3 {
		if got := early.reply(); !strings.HasPrefix(got, "-UNAVAILABLE the node is starting") {
			t.Fatalf("the reply is %q", got)
		}
	}
	if _, err := r.serve(clustertest.Start(t, 1)[0]); err != nil {
		t.Fatal(err)
	}
	early.want("PING", "closed")
	dialRedis(t, r.addr()).want("PING", "+PONG")
}

func TestRefusalIsEncrypted(t *testing.T) {
	certified := httptest.NewTLSServer(nil) // only for its certificate
	defer certified.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	r := newRefuser(l, certified.TLS)
	defer r.stop()
	r.after(0)
	c, err := tls.Dial("tcp", l.Addr().String(), certified.Client().Transport.(*http.Transport).TLSClientConfig)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, _ = io.WriteString(c, "PING\r\n")
	var code string
	if _, err := fmt.Fscan(c, &code); code != "-UNAVAILABLE" {
		t.Errorf("the reply is %q, %v", code, err)
	}
}
