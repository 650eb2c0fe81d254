//go:build unix

package frameworks

import (
	"net"
	"net/http"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Two clusters stand for the sides of a partition. The side without the session must keep a tombstone for it.
func TestLogoutAfterMiss(t *testing.T) {
	for service, cache := range map[string]string{"gin": "sessions", "echo": "sessions", "fiber": "fiber"} {
		b := &browser{site: &site{t: t, client: new(http.Client)}, service: service, user: "ada"}
		post := func(path string) *cluster.Cache[[]byte] {
			node := clustertest.Start(t, 1)[0]
			s, err := services[service](node, nil)
			must(t, err)
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			must(t, err)
			defer ln.Close()
			defer b.client.CloseIdleConnections()
			go s.Serve(ln) // ends with ln
			b.serving = []*replica{{addresses: map[string]string{service: "http://" + ln.Addr().String()}}}
			b.call(b.pick(nil), "POST", path, http.StatusOK)
			return harness.OpenBytes(t, node, cache)
		}
		cutOff, majority := post("/login"), post("/logout")
		deleted := 0
		for key, err := range cutOff.Keys(t.Context()) {
			must(t, err)
			if item, _ := majority.Read(t.Context(), key); item.Deleted {
				deleted++
			}
		}
		if deleted != 1 {
			t.Errorf("%s: the logout has deleted %d sessions", service, deleted)
		}
	}
}
