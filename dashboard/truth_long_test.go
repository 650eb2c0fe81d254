//go:build long

package dashboard

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// view waits until a section of the page has some words, and returns its text.
type view func(section, words string) string

// inBothViews plays a scenario in virtual time with the text for a terminal, and with real nodes in a browser.
func inBothViews(t *testing.T, scenario func(t *testing.T, open func(http.Handler) view)) {
	t.Run("text", func(t *testing.T) {
		harness.InBubble(t, func(t *testing.T) {
			scenario(t, func(h http.Handler) view { return textView(t, h.(*dashboard)) })
		})
	})
	t.Run("browser", func(t *testing.T) {
		slow.Programs(t)
		scenario(t, func(h http.Handler) view {
			b, _ := openPage(t, h)
			return func(section, words string) (text string) {
				awaitText(b, section, words)
				b.Eval(fmt.Sprintf(`document.querySelector(%q).innerText`, section), &text)
				return text
			}
		})
	})
}

func textView(t *testing.T, d *dashboard) view {
	return func(section, words string) string {
		t.Helper()
		return await(t, d, words, func(s *state) bool { return strings.Contains(s.textOf(section), words) }).textOf(section)
	}
}

func smallN3(c *cluster.Config) {
	if c.Name == "n3" {
		c.Memory = 5 << 20
	}
}

// startSeen starts nodes with their dashboards, and returns that of the first.
func startSeen(t *testing.T, count int, change ...func(*cluster.Config)) ([]*cluster.Node, *dashboard) {
	nodes := clustertest.Start(t, count, change...)
	for _, n := range nodes[1:] {
		New(n, Options{})
	}
	d := New(nodes[0], Options{}).(*dashboard)
	await(t, d, "backups", func(s *state) bool { return s.Safety.Level == "good" && s.Headline.Level == "good" })
	return nodes, d
}

// manyPages are about four times as many as a small node has room for.
const manyPages = 900

func putPages(t *testing.T, c *cluster.Cache[[]byte], count int) {
	t.Helper()
	for i := range count {
		if err := c.Set(t.Context(), fmt.Sprint(i), make([]byte, 24_000)); err != nil {
			t.Fatal(err)
		}
	}
}

func countMisses(t *testing.T, c *cluster.Cache[[]byte]) (misses uint64) {
	t.Helper()
	for i := range manyPages {
		if _, err := c.Get(t.Context(), fmt.Sprint(i)); cluster.IsMiss(err) {
			misses++
		} else if err != nil {
			t.Fatal(err)
		}
	}
	return misses
}

func clearCache(t *testing.T, c *cluster.Cache[[]byte]) {
	t.Helper()
	if err := c.Clear(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// The Clear leaves tombstones beside the new values. A tombstone fits where its value does not.
func TestHandoverCountsWhatItDrops(t *testing.T) {
	inBothViews(t, func(t *testing.T, open func(http.Handler) view) {
		nodes, d := startSeen(t, 3, smallN3)
		page := open(d)
		harness.FillCache(t, harness.OpenBytes(t, nodes[0], "users"), 100)
		pages := harness.OpenBytes(t, nodes[0], "pages")
		putPages(t, pages, manyPages)
		clearCache(t, pages)
		putPages(t, pages, manyPages)
		_ = nodes[2].Close()
		page("#headline", "n3 failed")
		page("#safety", "Every entry has a backup")

		restarted := clustertest.Start(t, 1, func(c *cluster.Config) { c.Name, c.Join = "n3", []string{nodes[0].GossipAddr()} }, smallN3)[0]
		New(restarted, Options{})
		page("#safety", "Not every entry has its backups")
		lost := countMisses(t, pages)
		counted := restarted.Stats().Caches["pages"]
		t.Logf("%d entries are lost, with %d evictions and %d misses of evicted keys", lost, counted.Evictions, counted.MissesEvicted)
		if lost == 0 || counted.Evictions != lost {
			t.Errorf("%d entries are lost, and %d evictions are counted", lost, counted.Evictions)
		}
		if counted.MissesEvicted > lost || counted.MissesEvicted < lost*3/4 { // a store remembers only about as many evictions as it has entries
			t.Errorf("%d of %d misses are blamed on evictions", counted.MissesEvicted, lost)
		}
		if text := page("#capacity", "were evicted on n3."); !strings.Contains(text, "Entries of pages") {
			t.Errorf("it says %q", text)
		}
	})
}

func TestMemoryWasTooSmall(t *testing.T) {
	inBothViews(t, func(t *testing.T, open func(http.Handler) view) {
		nodes, d := startSeen(t, 3, smallN3)
		page := open(d)
		pages := harness.OpenBytes(t, nodes[0], "pages")
		putPages(t, pages, manyPages)
		countMisses(t, harness.OpenBytes(t, nodes[2], "pages")) // another node would read its own backups
		page("#capacity", "Memory is too small")
		clearCache(t, pages)
		harness.FillCache(t, harness.OpenBytes(t, nodes[0], "users"), 30)
		page("#table", "users")
		text := page("#capacity", "Memory was too small")
		if !strings.Contains(text, "would have helped") || !strings.Contains(text, "Entries of pages were evicted on n3.") || strings.Contains(text, "users") {
			t.Errorf("it says %q", text)
		}
	})
}

func TestFullReserveIsNamed(t *testing.T) {
	inBothViews(t, func(t *testing.T, open func(http.Handler) view) {
		nodes, d := startSeen(t, 2)
		tickets := harness.Open(t, nodes[1], "tickets", cluster.Options[[]byte]{NeverEvict: true, TTL: time.Hour})
		refused := 0
		for i := 0; refused < 3; i++ {
			if err := tickets.Set(t.Context(), fmt.Sprint(i), make([]byte, 24_000)); errors.Is(err, cluster.ErrFull) {
				refused++
			} else if err != nil {
				t.Fatal(err)
			}
		}
		if text := open(d)("#capacity", "3 writes found no room"); !strings.Contains(text, "The Reserve of tickets has been full") {
			t.Errorf("it says %q", text)
		}
	})
}

func TestAllCachesAtRiskAreNamed(t *testing.T) {
	inBothViews(t, func(t *testing.T, open func(http.Handler) view) {
		nodes, d := startSeen(t, 3, smallN3)
		page := open(d)
		sizes := map[string]int{"a": 40, "b": 100, "c": 200, "d": 350, "e": 900}
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			putPages(t, harness.Open(t, nodes[0], name, cluster.Options[[]byte]{KeepDeleted: time.Minute}), sizes[name])
		}
		const all = "e, d, c, b and a."
		page("#safety", "could lose entries of "+all)
		page("#headline", "A crash could lose entries of e, d, c and 2 more")
		page("#headline", all)
		_ = nodes[1].Close()
		page("#headline", "Entries of e, d, c and 2 more may be lost")
		text := page("#headline", "n2 failed, and entries of e, d, c and 2 more may be lost")
		if shortened, whole := strings.Count(text, "and 2 more may be lost"), strings.Count(text, all); whole < shortened {
			t.Errorf("%d lists are shortened, and %d are whole: %s", shortened, whole, text)
		}
	})
}

func TestOneRatioHasOneRounding(t *testing.T) {
	inBothViews(t, func(t *testing.T, open func(http.Handler) view) {
		nodes, d := startSeen(t, 2)
		page := open(d)
		users := harness.OpenBytes(t, nodes[0], "users")
		putPages(t, users, 1)
		for _, step := range []struct {
			key   string
			reads int
			want  string
		}{{"0", 114, "100%"}, {"missing", 57, "66.6%"}, {"missing", 29, "57.0%"}} {
			for range step.reads {
				_, _ = users.Get(t.Context(), step.key)
			}
			page("#benefit", step.want+" of reads are hits")
			page("#table", step.want)
		}
	})
}

func TestNameOfBlanksIsVisible(t *testing.T) {
	inBothViews(t, func(t *testing.T, open func(http.Handler) view) {
		nodes, d := startSeen(t, 2)
		page := open(d)
		_ = harness.OpenBytes(t, nodes[0], " ").Set(t.Context(), "k", make([]byte, cluster.DefaultMaxValue+1)) // it is too large
		page("#table", `" "`)
		page("#headline", `Noticed in " " on n1`)
	})
}

// checkUnreachable looks at the headline of n1 while n2 and n3 are paused, and were dropped.
func checkUnreachable(t *testing.T, headline string) {
	t.Helper()
	remedies := regexp.MustCompile(`Check the machine|gone for good`).FindAllString(headline, -1)
	if len(remedies) != 2 || strings.Contains(headline, "were lost") || !strings.Contains(headline, "No quorum: nothing is served on n1") {
		t.Errorf("it says %s", headline)
	}
}

const unreachable = "of the entries are unreachable until the return of"

// A minority of five nodes can have all copies of an entry too. Then the others keep their quorum.
func TestEntriesOfPausedNodesAreNotLost(t *testing.T) {
	for _, count := range []int{3, 5} {
		harness.InBubble(t, func(t *testing.T) {
			nodes, d := startSeen(t, count)
			users := harness.OpenBytes(t, nodes[0], "users")
			putPages(t, users, 300)
			key := 0
			for w := nodes[0].Where("users", "0"); w.Owner != "n2" || w.Backups[0] != "n3"; w = nodes[0].Where("users", fmt.Sprint(key)) {
				key++
			}
			clustertest.Pause(t, nodes[1])
			clustertest.Pause(t, nodes[2])
			time.Sleep(15 * time.Second)
			headline := textView(t, d)("#headline", unreachable+" n2 and n3")
			if count == 3 {
				checkUnreachable(t, headline)
			}
			if p, err := d.find(t.Context(), target{"users", fmt.Sprint(key)}); err != nil || !slices.Equal(p.Silent, []string{"n2", "n3"}) {
				t.Errorf("the search gives %+v, %v", p, err)
			}
			clustertest.Resume(t, nodes[1])
			clustertest.Resume(t, nodes[2])
			await(t, d, "the return", func(s *state) bool {
				if strings.Contains(s.String(), "were lost") {
					t.Fatalf("meanwhile it says:\n%s", s)
				}
				return s.Headline.Level == "good"
			})
			if _, err := users.Get(t.Context(), fmt.Sprint(key)); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestEntriesOfRestartedNodesAreLost(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		nodes, d := startSeen(t, 5)
		page := textView(t, d)
		clustertest.Pause(t, nodes[1])
		clustertest.Pause(t, nodes[2])
		time.Sleep(15 * time.Second)
		page("#headline", unreachable)
		for _, n := range nodes[1:3] {
			New(clustertest.Start(t, 1, func(c *cluster.Config) { c.Name, c.Join = n.Name()+"-new", []string{nodes[0].GossipAddr()} })[0], Options{})
		}
		time.Sleep(time.Minute)
		page("#headline", "of the entries were lost when n2 and n3 went silent")
	})
}
