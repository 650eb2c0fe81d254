//go:build long

package dashboard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The page of one node shows the trouble of another.
func TestTroubleOfAnotherNode(t *testing.T) { harness.Virtual(t, testTroubleOfAnotherNode) }

func testTroubleOfAnotherNode(t *harness.Bubble) {
	nodes, all := start(t, 2, Options{})
	ctx := t.Context()
	_, _ = harness.Open(t, nodes[1], "unwritten", cluster.Options[string]{}).Get(ctx, "k")
	s := await(t, all[0], "a miss and no trouble", func(s *state) bool { return s.Headline.Level == "good" && s.row("unwritten").Misses == 1 })
	if !strings.HasPrefix(s.Headline.Title, "No trouble since the start") {
		t.Errorf("a new cluster says %q", s.Headline.Title)
	}

	prices := harness.Open(t, nodes[1], "prices", cluster.Options[int]{})
	texts := harness.Open(t, nodes[0], "prices", cluster.Options[string]{})
	if err := texts.Set(ctx, "k", "no number"); err != nil {
		t.Fatal(err)
	}
	_, _ = prices.Get(ctx, "k")
	_ = texts.Set(ctx, "k", strings.Repeat("v", cluster.DefaultMaxValue+1))
	sessions := harness.Open(t, nodes[1], "sessions", cluster.Options[string]{KeepDeleted: time.Minute})
	if err := sessions.Clear(ctx); err != nil {
		t.Fatal(err)
	}
	if err := sessions.Set(ctx, "new", "v"); !errors.Is(err, cluster.ErrMaybeDeleted) {
		t.Fatalf("a Set after a Clear: %v", err)
	}
	s = await(t, all[0], "the refusal", func(s *state) bool { return s.Headline.Title == "1 write refused in doubt" })
	for title, level := range map[string]string{"1 write refused in doubt": "bad", "1 value not stored": "warn", "1 value not decoded": "warn"} {
		if !s.says(level, title) {
			t.Errorf("it does not say %q:\n%s", title, s)
		}
	}
	if p, c := s.row("prices"), s.row("sessions"); p.Entries != 2 || p.Bytes == 0 || p.NotDecoded != 1 || p.NotStored != 1 || p.Failed != 1 || c.Refused != 1 || c.InDoubt != 1 {
		t.Errorf("the rows are %+v and %+v", p, c)
	}
}

// The last of three nodes does not say that all is well.
func TestDoubleCrash(t *testing.T) {
	harness.Virtual(t, testDoubleCrash)
}

func testDoubleCrash(t *harness.Bubble) {
	nodes, all := start(t, 3, Options{})
	await(t, all[0], "backups", func(s *state) bool { return s.Headline.Level == "good" })
	go nodes[1].Close()
	_ = nodes[2].Close()
	s := await(t, all[0], "the survivor", func(s *state) bool {
		return s.says("warn", "All of the entries lack a backup") && s.Nodes[0].Slots.Served == s.Slots
	})
	if s.Headline.Condition != "entries_lost" {
		t.Errorf("the headline is %+v", s.Headline)
	}
	if s.Nodes[0].Slots.BackedUp != 0 || s.Safety.Level == "good" || !s.says("warn", "n2 and n3 failed") {
		t.Errorf("it says:\n%s", s)
	}

	n := harness.StartNode(t, "n4", nodes[:1], small)
	s = await(t, New(n, Options{}).(*dashboard), "new backups", func(s *state) bool { return s.Safety.Level == "good" })
	if s.Headline.Condition != "entries_lost" || !strings.Contains(s.Safety.Text, "others are missing") {
		t.Errorf("a node that has joined since says:\n%s", s)
	}
}

// Below the fence a node is not ready, and the sampler takes its misses for no answer.
func TestBelowTheFence(t *testing.T) { harness.Virtual(t, testBelowTheFence) }

func testBelowTheFence(t *harness.Bubble) {
	n := harness.StartNode(t, "n1", nil, func(c *cluster.Config) { c.Fence = 2 })
	d := New(n, Options{}).(*dashboard)
	s := await(t, d, "a red page", func(s *state) bool { return s.Headline.Level == "bad" })
	if h := s.Headline; h.Title != "Not ready: n1" || !strings.Contains(h.Text, "no quorum") {
		t.Errorf("the headline is %+v", h)
	}
	if _, err := d.probe(t.Context(), "k"); err == nil {
		t.Error("the sampler has an answer")
	}
}

// A member without a monitor shares no findings. Its figures are shown, and the headline is not green.
func TestMemberWithoutMonitor(t *testing.T) { harness.Virtual(t, testMemberWithoutMonitor) }

func testMemberWithoutMonitor(t *harness.Bubble) {
	nodes, all := start(t, 1, Options{})
	unseen := &dashboard{node: harness.StartNode(t, "n2", nodes, small)}
	node.Of(unseen.node).Asks.Handle("peercache/dashboard/report", func(ctx context.Context, _ string) ([]byte, error) {
		r, _ := unseen.report(ctx, 0)
		return json.Marshal(r)
	})
	s := await(t, all[0], "backups", func(s *state) bool { return s.Safety.Level == "good" && s.Headline.Level == "off" })
	if h := s.Headline; h.Level != "off" || h.Title != "Trouble on n2 cannot be seen" || s.Nodes[1].Budget == 0 {
		t.Errorf("it says:\n%s", s)
	}
}

// The name of a cache cannot steer a terminal.
func TestNamesInText(t *testing.T) { harness.Virtual(t, testNamesInText) }

func testNamesInText(t *harness.Bubble) {
	nodes, all := start(t, 1, Options{})
	_ = harness.Open(t, nodes[0], "a\x1b[2J\n\xff\u202eb", cluster.Options[string]{}).Set(t.Context(), "", "v")
	if got := all[0].state(0).String(); strings.Count(got, `"a\x1b[2J\n\xff\u202eb"`) != 1 || strings.Contains(got, "\x1b") {
		t.Errorf("it prints %q", got)
	}
}

// With thousands of caches the tally stays small, adds up, and keeps the name of the one in trouble.
func TestTallyIsBounded(t *testing.T) {
	const caches = 1000
	var all tally
	s := cluster.Stats{Caches: make(map[string]cluster.CacheStats)}
	now := time.Now()
	for round := range uint64(3 * kept / periodLength) {
		for i := range caches {
			s.Caches[fmt.Sprint("c", i)] = cluster.CacheStats{Misses: 5 * round}
		}
		s.Caches["z"] = cluster.CacheStats{NotStored: round}
		now = now.Add(periodLength)
		all.note(now, &s)
	}
	const periods = uint64(kept/periodLength) + 1
	sum := all.sum(&s)
	misses := (&recent{caches: sum}).total(missed)
	if len(all.periods[0].caches) > maxCaches+1 || len(sum) > maxCaches+1 || misses != 5*caches*periods || sum["z"].Counts[notStored] != periods {
		t.Errorf("%d periods of %d caches; %d rows with %d misses; z has %+v", len(all.periods), len(all.periods[0].caches), len(sum), misses, sum["z"])
	}
}

func TestSafetyInvitesNoCrashWhileEntriesMove(t *testing.T) {
	m := &member{}
	m.Backups, m.Slots.Served, m.Slots.BackedUp = 1, 1, 1
	for level, conditions := range map[health.Level][]health.Condition{
		health.Green: nil,
		health.Busy:  {{Name: "rebalancing", Level: health.Busy}},
	} {
		s := &state{Slots: 1, Nodes: []nodeState{{State: "alive"}, {State: "alive"}}}
		s.judge(health.Verdict{Level: level, Conditions: conditions}, time.Now(), nil, []*member{m})
		if strings.Contains(s.Safety.Text, "may crash") != (level == health.Green) {
			t.Errorf("at the level %s it says %+v", level, s.Safety)
		}
	}
}

func TestSafetyInvitesNoCrashThatEndsTheQuorum(t *testing.T) {
	for _, c := range []struct {
		alive, fence, backups int
		want                  string
	}{
		{2, 0, 1, "Any one node may crash now."},
		{3, 2, 1, "Any one node may crash now."},
		{2, 2, 1, "The quorum cannot spare a node"},
		{5, 3, 2, "Any 2 nodes may crash at once now."},
		{4, 3, 2, "Any one node may crash now."},
		{3, 3, 2, "The quorum cannot spare a node"},
		{2, 3, 1, "The quorum cannot spare a node"},
	} {
		s := &state{Slots: 1, Nodes: []nodeState{{State: "failed"}}}
		for range c.alive {
			s.Nodes = append(s.Nodes, nodeState{State: "alive"})
		}
		m := &member{report: report{Backups: c.backups, Fence: c.fence}}
		m.Slots = slots{Served: 1, BackedUp: 1}
		if v := s.safety([]*member{m}); v.Level != "good" || !strings.HasPrefix(v.Text, c.want) {
			t.Errorf("%+v: it says %+v", c, v)
		}
	}
}

func TestLocalCachesNeedTheirQuorumToo(t *testing.T) {
	m := &member{report: report{Fence: 2, Health: history{Caches: rows{"users": {Local: true, Entries: 1}}}}}
	m.Slots = slots{Served: 1, BackedUp: 1}
	s := &state{Slots: 1, Nodes: []nodeState{{State: "alive"}, {State: "alive"}, {State: "failed"}}}
	s.judge(health.Verdict{}, time.Now(), map[string]*member{"n1": m, "n2": m}, []*member{m, m})
	if !s.OnlyLocal || s.Safety.Text != noSpareNode {
		t.Errorf("only local: %t; it says %+v", s.OnlyLocal, s.Safety)
	}
}
