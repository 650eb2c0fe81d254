package restart

import (
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

func TestSimRestartsOnFullNodes(t *testing.T) {
	slow.Test(t)
	harness.EachSeed(t, 2, func(t *testing.T, seed uint64) {
		play(t, seed, func(g *game) {
			g.Full = true
			g.strictRounds()
		}, false)
	})
}

// The copies of full nodes differ, so their merge evicts, before the application has opened its caches.
func TestSimFullNodesKeepTheirSessionsOverAStop(t *testing.T) {
	slow.Test(t)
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

// Only the reserve tells the sessions from pages that were set.
func TestSimFileCarriesTheReserves(t *testing.T) {
	slow.Test(t)
	simulate(t, 3, func(s *site, all ...*machine) {
		s.Full = true
		s.filled(all...)
		sessions := harness.FillCache(s.T, all[0].run.Load().plain, 2000)
		pages := harness.OpenBytes(s.T, all[0].node(), "pages")
		for i := range 3000 {
			s.must(pages.Set(ctx, key(i), make([]byte, 4000)))
		}
		s.stop(all...)
		s.start(all...)
		s.agreed(all...)
		harness.CheckAll(s.T, all[0].run.Load().plain, sessions)
	})
}
