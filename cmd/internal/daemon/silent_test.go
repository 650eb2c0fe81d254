//go:build long

package daemon

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/dashboard"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// While a member is silent, calls that need it end in time with an error. A delete that it
// has not confirmed takes effect when it wakes.
//
// It needs virtual time, because the owner names the silent member only slots.Margin before the call's timeout.
func TestSilentMember(t *testing.T) { harness.Simulate(t, 1, simnet.LAN(), testSilentMember) }

func testSilentMember(s *harness.Simulation) {
	t := s.T
	s.Change = func(c *cluster.Config) { c.Failover = cluster.MaxFailover } // so n2 stays a member
	nodes := s.Cluster(2)
	s.BackedUp(1)
	n1, n2 := nodes[0], nodes[1]
	apis := make(map[*harness.SimNode]*api)
	for _, n := range nodes {
		a, err := DemoNode.newAPI(n.Node, "", dashboard.Options{}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		apis[n] = a
	}
	do := func(n *harness.SimNode, method, key, body string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // less than a failover
		defer cancel()
		apis[n].ServeHTTP(w, httptest.NewRequestWithContext(ctx, method, "http://127.0.0.1/v1/caches/rows/"+key, strings.NewReader(body)))
		return w
	}
	mine, theirs := harness.OwnedKey(n1.Node, "rows", true), harness.OwnedKey(n1.Node, "rows", false)
	if w := do(n1, "PUT", mine, "v"); w.Code != http.StatusNoContent {
		t.Fatalf("PUT: %d %s", w.Code, w.Body)
	}

	n2.Freeze()
	w := do(n1, "DELETE", mine, "")
	var p problem
	err := json.Unmarshal(w.Body.Bytes(), &p)
	if err != nil || w.Code != http.StatusServiceUnavailable || p.Code != "partial" || fmt.Sprint(p.Members) != "[n2]" {
		t.Errorf("DELETE without the confirmation of n2: %d %s", w.Code, w.Body)
	}
	if w := do(n1, "PUT", theirs, "w"); w.Code != http.StatusGatewayTimeout && w.Code != http.StatusServiceUnavailable {
		t.Errorf("PUT to a silent owner: %d %s", w.Code, w.Body)
	}

	n2.Thaw()
	for _, n := range nodes {
		harness.Eventually(t, "the key is deleted", func() bool { return do(n, "GET", mine, "").Code == http.StatusNotFound })
	}
}
