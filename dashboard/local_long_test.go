//go:build long

package dashboard

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/browser"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

func TestStatusSaysWhatWasCheckedForStaleValues(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes, all := start(t, 2, Options{Sampler: true})
		wantStatus(t, all[1], nil, []string{"Verify"})
		readLocal(t, nodes[0], "pages", local.Options[int, int]{}, 1)
		time.Sleep(10 * step)
		wantStatus(t, all[1], []string{"0 stale reads of test keys", "No cache has Verify"}, nil)

		users := readLocal(t, nodes[0], "users", local.Options[int, int]{Verify: func(key, _, _ int) bool { return key == 0 }}, 0)
		wantStatus(t, all[1], []string{"Verify has compared no value"}, []string{"No cache has Verify"})
		for key, want := range []string{`ok +Verify: 0 of 1 value differed`, `! +Verify: 1 of 2 values differed.* users.* not set for pages`} {
			for range 2 {
				_, _ = users.Get(t.Context(), key)
			}
			time.Sleep(time.Minute)
			wantStatus(t, all[1], []string{want}, nil)
		}
	})
}

func TestStatusSaysWhyLocalValuesWereDropped(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		page := New(nodes[0].Node, Options{})
		readLocal(s.T, nodes[0].Node, "users", local.Options[int, int]{}, 1)
		if err := readLocal(s.T, nodes[1].Node, "users", local.Options[int, int]{}, 1).Delete(s.T.Context(), 0); err != nil {
			s.T.Fatal(err)
		}
		s.Crash(false, nodes[1])
		s.Agreed()
		sentence := `Local caches last dropped their values on ` + nodes[0].Name() + `, \d+ s ago, for the reason "crash"`
		wantStatus(s.T, page, []string{`users +1 of 10,000 .* ms +0 +0 +1 +0`, sentence}, nil)
		time.Sleep(kept)
		wantStatus(s.T, page, nil, []string{"dropped their values"})
	})
}

// cutOff lists the texts that reach out of their section, or out of the ring's picture.
const cutOff = `[...document.querySelectorAll('#ring text, .node, tbody td, tbody th')].filter(e => {
	const box = e.getBoundingClientRect(), room = e.closest('svg, section, details').getBoundingClientRect()
	return box.width > 0 && (box.left < room.left - 1 || box.right > room.right + 1)
}).map(e => e.textContent)`

func TestPageWithLocalCachesAndLongNames(t *testing.T) {
	slow.Programs(t)
	var names []string
	nodes := clustertest.Start(t, 3, func(c *cluster.Config) {
		c.Name = fmt.Sprintf("storefront-checkout-api-7d9f8b6c54-x7k2%d", len(names))
		names = append(names, c.Name)
	})
	var page http.Handler
	for _, n := range nodes {
		page = New(n, Options{})
		readLocal(t, n, "users", local.Options[int, int]{Size: 100}, 150)
		readLocal(t, n, "rendered-pages", weighing(1<<20, 0), 20)
	}
	server := httptest.NewServer(onOwnPort(page))
	defer server.Close()
	b := browser.Start(t)
	b.Open(server.URL + "/")
	look := func(picture string) {
		b.Eval(openDetails, new(int))
		for _, width := range []int{1280, 800, 360} {
			b.Look(width, false)
			var cut []string
			if b.Eval(cutOff, &cut); len(cut) > 0 {
				t.Errorf("on a screen of %d pixels, these are cut off: %q", width, cut)
			}
			b.Screenshot(filepath.Join(cmp.Or(*screenshots, t.TempDir()), fmt.Sprintf("%s-%d.png", picture, width)))
		}
	}

	b.Await(time.Minute, `document.body.innerText.includes('rendered-pages')`)
	look("local")
	var shown string
	b.Eval(`document.querySelector('#ring').textContent`, &shown)
	for _, name := range names {
		if !strings.Contains(shown, name) {
			t.Errorf("the ring lacks %s: %q", name, shown)
		}
	}
	b.Eval(`document.body.innerText`, &shown)
	if !strings.Contains(shown, "100 of 100") || strings.Contains(shown, "evicted keys") || strings.Contains(shown, "No key is read often") {
		t.Fatalf("the page says %s", shown)
	}

	var isFirst bool
	b.Eval(`document.querySelector('#local').offsetTop < document.querySelector('#nodes').offsetTop`, &isFirst)
	if !isFirst || strings.Contains(shown, "Slots") || strings.Contains(shown, "Memory") {
		t.Errorf("the page does not begin with the local caches, or shows what only shared ones have: %s", shown)
	}

	sessions := harness.OpenBytes(t, nodes[0], "sessions")
	key := harness.FillCache(t, sessions, 1)[0]
	harness.Eventually(t, "a hot key", func() (isShown bool) {
		for range 1000 {
			_, _ = sessions.Get(t.Context(), key)
		}
		b.Eval(`!!document.querySelector('#hot .node')`, &isShown)
		return isShown
	})
	look("both")
	if problems, _ := b.Seen(); len(problems) > 0 {
		t.Errorf("the browser complains: %q", problems)
	}
}

func TestNoCrashIsCalledHarmlessAfterALoss(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		d := New(nodes[0].Node, Options{})
		readLocal(s.T, nodes[0].Node, "users", local.Options[int, int]{}, 1)
		wantStatus(s.T, d, []string{"users"}, nil)
		s.Kill(nodes[1])
		s.Kill(nodes[2])
		time.Sleep(time.Minute)
		wantStatus(s.T, d, []string{"were lost"}, []string{"only costs loads"})
	})
}
