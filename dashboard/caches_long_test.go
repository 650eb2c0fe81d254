//go:build long

package dashboard

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// readPages reads pages on two nodes of 1 MiB, and returns the dashboard's state. Without a loader, a Set follows each miss.
func readPages(t *harness.Bubble, withLoader bool, page func(read int) int) *state {
	var o cluster.Options[[]byte]
	if withLoader {
		o.Load = func(context.Context, string) ([]byte, error) {
			time.Sleep(3 * time.Millisecond)
			return make([]byte, pageBytes), nil
		}
	}
	var d *dashboard
	var replicas []*cluster.Cache[[]byte]
	for _, n := range harness.StartNodes(t, 2, func(c *cluster.Config) { c.Memory, c.MaxValue = 1<<20, 64<<10 }) {
		d = New(n, Options{}).(*dashboard)
		replicas = append(replicas, harness.Open(t, n, "pages", o))
	}
	for read := range pageReads {
		pages, key := replicas[read%2], fmt.Sprint(page(read))
		_, err := pages.Get(t.Context(), key)
		if errors.Is(err, cluster.ErrNotFound) {
			err = pages.Set(t.Context(), key, make([]byte, pageBytes))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return await(t, d, "all reads, and no trouble", func(s *state) bool {
		return s.Headline.Level == "good" && s.row("pages").Hits+s.row("pages").Misses == pageReads
	})
}

func TestCatalogueIsTooLarge(t *testing.T) {
	for _, withLoader := range []bool{true, false} {
		harness.Virtual(t, func(t *harness.Bubble) {
			random := rand.New(rand.NewPCG(1, 2))
			s := readPages(t, withLoader, func(int) int { return random.IntN(6 * pagesPerMiB) })
			t.Log(s)
			pages := s.row("pages")
			// All keys are equally popular, so twice the memory would double the hits.
			if pages.MissesEvicted < pages.Hits/2 || pages.MissesEvicted > pages.Hits*3/2 {
				t.Errorf("%d misses of evicted keys beside %d hits, want about as many", pages.MissesEvicted, pages.Hits)
			}
			if withLoader && (pages.Loads != pages.Misses || milliseconds(pages.LoadMillis) != "3.00 ms") {
				t.Error("want a load of 3 ms for each miss")
			}
			if onlyLoads := s.Safety.Level == "good" && s.Safety.Title == "A crash would only cost some loads"; onlyLoads != withLoader {
				t.Errorf("of the missing backups it says %+v", s.Safety)
			}
			if !strings.Contains(s.String(), "More Memory (-memory) would help") {
				t.Error("the status does not ask for more memory")
			}
		})
	}
}

func TestMemoryDoesNotHelpKeysThatAreReadOnce(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		s := readPages(t, true, func(read int) int { return read })
		if pages := s.row("pages"); pages.Evictions == 0 || pages.MissesEvicted > 0 || s.Capacity.Level == "warn" {
			t.Errorf("want evictions, but no miss because of them:\n%s", s)
		}
	})
}
