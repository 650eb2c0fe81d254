//go:build long

package dashboard

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Every node shows the whole cluster, and none shows a value or a whole key.
func TestState(t *testing.T) {
	harness.Virtual(t, testState)
}

func testState(t *harness.Bubble) {
	nodes, all := start(t, 3, Options{})
	sessions := harness.Open(t, nodes[0], "sessions", cluster.Options[string]{})
	if err := sessions.Set(context.Background(), secretKey, secretValue); err != nil {
		t.Fatal(err)
	}
	for _, d := range all {
		await(t, d, "figures, a chart and the hot key", func(s *state) bool {
			for range 20_000 {
				_, _ = sessions.Get(context.Background(), secretKey)
			}
			return s.Safety.Level == "good" && len(s.Series) == 3 && len(s.Hot) == 1 && s.Nodes[0].Calls > 0
		})
		s := d.state(0)
		owned, backing := 0, 0
		for _, n := range s.Nodes {
			owned += n.Slots.Owned
			for _, count := range n.Backing {
				backing += count
			}
		}
		if len(s.Nodes) != 3 || owned != s.Slots || backing != s.Slots {
			t.Errorf("%s sees %d slots owned and %d backed up:\n%s", s.Self, owned, backing, s)
		}
		if k := s.Hot[0]; k.Key != "a1b2…" || k.Cache != "sessions" || k.Reads < 1000 {
			t.Errorf("the hot key is %+v", k)
		}
		if s.Freshness.Level != "off" || s.Delete {
			t.Errorf("the zero options do more than to show: %+v", s)
		}
		b, err := json.Marshal(s)
		if err != nil {
			t.Fatal(err)
		}
		for _, secret := range []string{secretKey, secretValue} {
			if strings.Contains(string(b)+s.String(), secret) {
				t.Errorf("the page shows %q", secret)
			}
		}
		if len(d.state(s.Mark).Series) > 3 || len(d.state(s.Mark+1e9).Series) != 0 {
			t.Error("points come twice")
		}
	}
}

// A node that crashes is shown as failed, and its last minutes stay.
func TestCrash(t *testing.T) {
	harness.Virtual(t, testCrash)
}

func testCrash(t *harness.Bubble) {
	nodes, all := start(t, 3, Options{})
	await(t, all[0], "a chart", func(s *state) bool { return len(s.Series) == 3 })
	_ = nodes[2].Close()
	crashed := time.Now()
	await(t, all[0], "the failed node", func(s *state) bool { return s.Nodes[2].State == "failed" })
	if took := time.Since(crashed); took > 2*time.Second {
		t.Errorf("the crash shows after %v", took)
	}
	s := await(t, all[0], "the crash", func(s *state) bool { return s.Nodes[2].State == "failed" && s.Safety.Level == "good" })
	if e := s.Events[len(s.Events)-1]; e.Kind != "failed" || e.Name != "n3" || e.Why == "" {
		t.Errorf("the last event is %+v", e)
	}
	if len(s.Series["n3"]) == 0 {
		t.Error("the points of the crashed node are gone")
	}
	if !strings.Contains(s.String(), "n3    failed") {
		t.Errorf("the table does not say so:\n%s", s)
	}
}

// A node without a dashboard is listed as alive, with the reason why it has no figures.
func TestNodeWithoutDashboard(t *testing.T) { harness.Virtual(t, testNodeWithoutDashboard) }

func testNodeWithoutDashboard(t *harness.Bubble) {
	nodes, all := start(t, 1, Options{})
	harness.StartNode(t, "old", nodes, small)
	s := all[0].state(0)
	if len(s.Nodes) != 2 || s.Nodes[1].State != "alive" || !strings.Contains(s.Nodes[1].Why, "no dashboard") || s.Safety.Level != "off" {
		t.Errorf("it sees %+v, %+v", s.Nodes, s.Safety)
	}
}

// While nobody looks at a page, the nodes ask each other nothing.
func TestUnopenedPage(t *testing.T) {
	harness.Virtual(t, testUnopenedPage)
}

func testUnopenedPage(t *harness.Bubble) {
	nodes, all := start(t, 2, Options{})
	time.Sleep(3 * step) // their monitors greet each other
	for i, n := range nodes {
		before := n.Stats().Requests["ask"]
		time.Sleep(time.Minute)
		end := time.Now().Add(20 * time.Second)
		for points := 0; points < 2; time.Sleep(step / 20) { // it has asked at the second, if at all
			r, err := all[i].report(context.Background(), 0)
			if points = len(r.Points); err != nil || time.Now().After(end) {
				t.Fatalf("%s has %d points (%v)", n.Name(), points, err)
			}
		}
		if asked := n.Stats().Requests["ask"] - before; asked > 0 {
			t.Errorf("%s has asked %d times", n.Name(), asked)
		}
		all[i].collector.mu.Lock()
		members := len(all[i].collector.members)
		all[i].collector.mu.Unlock()
		if members > 0 {
			t.Errorf("%s has heard of %d members", n.Name(), members)
		}
	}
}

func TestBounds(t *testing.T) {
	var s series
	for i := range 3 * maxPoints {
		s.add(point{at: float64(i)})
	}
	if len(s) != maxPoints || cap(s) > 2*maxPoints || s[len(s)-1][at] != float64(3*maxPoints-1) {
		t.Errorf("%d points in the memory of %d, the last is %v", len(s), cap(s), s[len(s)-1])
	}
	if n := len(s.after(at, float64(3*maxPoints-4))); n != 3 {
		t.Errorf("%d points are newer, want 3", n)
	}
	c := collector{members: make(map[string]*member)}
	for i := range 2 * maxCharted {
		c.heard(fmt.Sprint(i), report{Points: series{{at: 1}}}, nil)
	}
	charted := 0
	for _, m := range c.members {
		charted += len(m.points)
		m.answered = time.Now().Add(-kept - time.Second)
	}
	if charted != maxCharted {
		t.Errorf("%d members have points, want %d", charted, maxCharted)
	}
	if c.forget(); len(c.members) > 0 {
		t.Errorf("%d members are remembered for ever", len(c.members))
	}
}

func TestShown(t *testing.T) {
	for key, want := range map[string][2]string{ // masked and not
		"":                       {"…", ""},
		"42":                     {"…", "42"},
		"greeting":               {"gr…", "greeting"},
		"a1b2c3d4e5f6a7b8c9d0":   {"a1b2…", "a1b2c3d4e5f6a7b8c9d0"},
		"\x00\xff\n\u202e12345":  {`\x00\xff…`, `\x00\xff\n\u202e12345`},
		strings.Repeat("ä", 100): {"ääää…", strings.Repeat("ä", 60) + "…"},
	} {
		for i, shows := range []bool{false, true} {
			d := &dashboard{o: Options{ShowKeys: shows}}
			if got := d.shown("c", key); got != want[i] {
				t.Errorf("%q is shown as %q, want %q", key, got, want[i])
			}
		}
	}
}
