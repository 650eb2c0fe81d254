package gossip

import (
	"net"
	"sync"
	"testing"

	"github.com/peercache/peercache/internal/base/tasks"
)

// pipes returns a transport whose streams come from the test.
func pipes(t *testing.T, id identity) (*transport, *host, func() []error) {
	h := newNetwork(t).host(0)
	var mu sync.Mutex
	var warnings []error
	tr := newTransport(tasks.New(), h, id, func(err error) {
		mu.Lock()
		defer mu.Unlock()
		warnings = append(warnings, err)
	})
	t.Cleanup(func() { _ = tr.Shutdown() })
	return tr, h, func() []error {
		mu.Lock()
		defer mu.Unlock()
		return warnings
	}
}

// dialMember opens a stream to h like a member does.
func dialMember(t *testing.T, h *host, id identity) (net.Conn, *sealer) {
	t.Helper()
	here, there := net.Pipe()
	h.streams <- there
	out, _, err := id.greet(here)
	if err != nil {
		t.Fatal(err)
	}
	return here, &out
}
