//go:build long

package daemon

import (
	"context"
	"fmt"
	"testing"

	"github.com/peercache/peercache/cluster"
)

// Clients cannot use up the cluster's caches: reads create none, and writes create a
// limited number.
func TestClientsCreateFewCaches(t *testing.T) {
	n := startTestNode(t, "n1")
	for i := range 2 * maxNames {
		n.want(404, "GET", fmt.Sprintf("/v1/caches/read%d/k", i), "")
		n.want(200, "POST", fmt.Sprintf("/v1/caches/read%d", i), `["k"]`)
	}
	if known := len(n.node.Stats().Caches); known > 0 {
		t.Errorf("reads created %d caches", known)
	}
	for i := range maxNames {
		n.want(204, "PUT", fmt.Sprintf("/v1/caches/written%d/k", i), "v")
	}
	for _, c := range []struct{ method, path string }{{"PUT", "/v1/caches/new/k"}, {"DELETE", "/v1/caches/new/k"}, {"DELETE", "/v1/caches/new"}} {
		n.wantProblem(503, "too_many_caches", "128 caches", c.method, c.path, "")
	}
	n.want(204, "PUT", "/v1/caches/written0/k", "v")
	n.want(204, "PUT", "/v1/sessions", `{"token":"t"}`)
	c, err := cluster.NewCache(n.node, "the application's", cluster.Options[string]{})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Set(context.Background(), "k", "v"); err != nil {
		t.Error(err)
	}
}
