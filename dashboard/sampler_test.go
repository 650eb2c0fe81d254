//go:build long

package dashboard

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The sampler finds nothing wrong, also while a node crashes.
func TestSampler(t *testing.T) {
	harness.Virtual(t, testSampler)
}

func testSampler(t *harness.Bubble) {
	nodes, all := start(t, 3, Options{Sampler: true})
	const some = 30
	checked := func(s *state) (n float64) {
		for _, points := range s.Series {
			for _, p := range points {
				n += p[answers]
			}
		}
		return n
	}
	await(t, all[0], "answers", func(s *state) bool { return checked(s) > some })
	_ = nodes[2].Close()
	before := checked(all[0].state(0))
	s := await(t, all[0], "answers after the crash", func(s *state) bool { return checked(s) > before+some })
	if s.Freshness.Level != "off" || !strings.Contains(s.Freshness.Text, "counts of n3 are missing") || !strings.HasPrefix(s.Freshness.Title, "0 stale reads") {
		t.Errorf("it says %+v", s.Freshness)
	}
	if list := node.Of(nodes[0]).HotKeys.List(); len(s.Hot) > 0 {
		t.Errorf("its own keys are hot: %v", list)
	}
	if s.Nodes[0].Calls > 0 {
		t.Errorf("its calls count as the application's: %v", s.Nodes[0].Calls)
	}
}

// A stale read is counted, described and logged.
func TestStaleRead(t *testing.T) {
	harness.Virtual(t, testStaleRead)
}

func testStaleRead(t *harness.Bubble) {
	_, all := start(t, 1, Options{})
	var log bytes.Buffer
	d := all[0]
	d.o.Logger, d.o.Sampler = slog.New(slog.NewTextHandler(&log, nil)), true
	for i := range 2 * maxStale {
		d.found(staleRead{int64(i), "n1", i, i + 1})
	}
	st := await(t, d, "stale reads", func(s *state) bool { return s.Freshness.Level == "bad" })
	if st.Freshness.Title != "40 stale reads of test keys" || len(st.Wrong) != maxStale || st.Wrong[0].At != 2*maxStale-1 {
		t.Errorf("%+v with %d described, the first is %+v", st.Freshness, len(st.Wrong), st.Wrong[0])
	}
	if st.Headline.Condition != "stale_reads" {
		t.Errorf("the headline is %+v", st.Headline)
	}
	if !strings.Contains(log.String(), "through=n1 found=39 newest=40") {
		t.Errorf("the log is %s", log.String())
	}
}
