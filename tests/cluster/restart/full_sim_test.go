//go:build long

package restart

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The copies of full nodes differ, so their merge evicts, before the application has opened its caches.
func TestSimFullNodesKeepTheirSessionsOverAStop(t *testing.T) {
	simulate(t, 3, func(s *site, all ...*machine) {
		s.Full = true
		s.filled(all...)
		time.Sleep(10 * time.Second) // the pages turn over
		s.stop(all...)
		s.start(all...)
		s.agreed(all...)
		s.has(keys, all...)
	})
}

// Only the reserve tells the sessions from pages that are set, and the application has not named it yet.
func TestSimFileCarriesTheReserves(t *testing.T) {
	simulate(t, 1, func(s *site, all ...*machine) {
		s.Full = true
		s.start(all...)
		sessions := harness.FillCache(s.T, all[0].run.Load().plain, 1000)
		s.stop(all...)
		s.beforeOpening = func(n *cluster.Node) {
			pages := harness.OpenBytes(s.T, n, "pages")
			for i := range 1000 {
				s.must(pages.Set(ctx, key(i), make([]byte, 4000)))
			}
		}
		s.start(all...)
		harness.CheckAll(s.T, all[0].run.Load().plain, sessions)
	})
}
