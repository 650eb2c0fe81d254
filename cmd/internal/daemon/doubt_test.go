//go:build long

package daemon

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
)

// wantDoubt makes a request that must fail with this status and code, in doubt or not.
func (s *testNode) wantDoubt(status int, code string, inDoubt bool, method, path, body string) {
	s.t.Helper()
	var p problem
	if g := s.want(status, method, path, body); json.Unmarshal([]byte(g.body), &p) != nil || p.Code != code || p.InDoubt != inDoubt {
		s.t.Errorf("%s %s: %s, want the code %s and in_doubt %v", method, path, g.body, code, inDoubt)
	}
}

// A client can tell a session that was deleted from one that may have been.
func TestRefusalInDoubt(t *testing.T) {
	n := startTestNode(t, "n1")
	n.wantDoubt(404, "not_found", false, "GET", "/v1/sessions/old", "")
	n.want(204, "DELETE", "/v1/sessions/old", "")
	n.wantDoubt(409, "deleted", false, "PUT", "/v1/sessions", `{"token":"old"}`)
	n.want(204, "DELETE", "/v1/sessions", "")
	n.wantDoubt(409, "deleted", true, "PUT", "/v1/sessions", `{"token":"new"}`)
}

// Without its quorum a node never says for certain that something is not there.
func TestAnswersBelowTheFence(t *testing.T) {
	other := startTestNodeWith(t, cluster.Config{Name: "n1", Fence: 2})
	n := startTestNodeWith(t, cluster.Config{Name: "n2", Fence: 2, Join: []string{other.node.GossipAddr()}})
	waits := &inProcess{t: t}
	waits.until("written", func() bool { return n.do("PUT", "/v1/sessions", `{"token":"t"}`).status == 204 })
	if err := other.node.Close(); err != nil {
		t.Fatal(err)
	}
	waits.until("without its quorum", func() bool { return strings.Contains(n.do("GET", "/v1/caches/c/k", "").body, "in_doubt") })
	n.wantDoubt(503, "unavailable", false, "GET", "/v1/sessions/t", "")
	n.wantDoubt(503, "unavailable", false, "POST", "/v1/caches/c", `["k"]`)
	n.wantDoubt(404, "not_found", true, "GET", "/v1/caches/c/k", "")
	for _, path := range []string{"/v1/sessions/t", "/v1/sessions", "/v1/caches/c/k", "/v1/caches/c"} {
		n.wantDoubt(503, "unavailable", false, "DELETE", path, "")
	}
}
