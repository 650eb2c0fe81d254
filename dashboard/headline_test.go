package dashboard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

func open[V any](t testing.TB, n *cluster.Node, name string, o cluster.Options[V]) *cluster.Cache[V] {
	t.Helper()
	c, err := cluster.NewCache(n, name, o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// says reports whether the headline or a line below it has a level and a title.
func (s *state) says(level, title string) bool {
	return slices.ContainsFunc(append([]verdict{s.Headline}, s.Troubles...), func(v verdict) bool { return v.Level == level && v.Title == title })
}

func (s *state) row(name string) cacheState {
	if i := slices.IndexFunc(s.Table, func(c cacheState) bool { return c.Name == name }); i >= 0 {
		return s.Table[i]
	}
	return cacheState{}
}

// The page of one node shows the trouble of another.
func TestTroubleOfAnotherNode(t *testing.T) { harness.Virtual(t, testTroubleOfAnotherNode) }

func testTroubleOfAnotherNode(t *harness.Bubble) {
	nodes, all := start(t, 2, Options{})
	ctx := t.Context()
	_, _ = open(t, nodes[1], "unwritten", cluster.Options[string]{}).Get(ctx, "k")
	s := await(t, all[0], "a miss and no trouble", func(s *state) bool { return s.Headline.Level == "good" && s.row("unwritten").Misses == 1 })
	if !strings.HasPrefix(s.Headline.Title, "No trouble since the start") {
		t.Errorf("a new cluster says %q", s.Headline.Title)
	}

	prices := open(t, nodes[1], "prices", cluster.Options[int]{})
	texts := open(t, nodes[0], "prices", cluster.Options[string]{})
	if err := texts.Set(ctx, "k", "no number"); err != nil {
		t.Fatal(err)
	}
	_, _ = prices.Get(ctx, "k")
	_ = texts.Set(ctx, "k", strings.Repeat("v", cluster.DefaultMaxValue+1))
	sessions := open(t, nodes[1], "sessions", cluster.Options[string]{KeepDeleted: time.Minute})
	if err := sessions.Clear(ctx); err != nil {
		t.Fatal(err)
	}
	if err := sessions.Set(ctx, "new", "v"); !errors.Is(err, cluster.ErrMaybeDeleted) {
		t.Fatalf("a Set after a Clear: %v", err)
	}
	s = await(t, all[0], "the refusal", func(s *state) bool { return s.Headline.Title == "1 write refused in doubt" })
	for _, title := range []string{"1 write refused in doubt", "1 value not stored", "1 value not decoded", "1 call failed"} {
		if !s.says("bad", title) {
			t.Errorf("it does not say %q:\n%s", title, s)
		}
	}
	if p, c := s.row("prices"), s.row("sessions"); p.Entries != 2 || p.Bytes == 0 || p.NotDecoded != 1 || p.NotStored != 1 || p.Failed != 1 || c.Refused != 1 || c.InDoubt != 1 {
		t.Errorf("the rows are %+v and %+v", p, c)
	}
}

// The last of three nodes does not say that all is well.
func TestDoubleCrash(t *testing.T) {
	slow.Test(t)
	harness.Virtual(t, testDoubleCrash)
}

func testDoubleCrash(t *harness.Bubble) {
	nodes, all := start(t, 3, Options{})
	await(t, all[0], "backups", func(s *state) bool { return s.Headline.Level == "good" })
	go nodes[1].Close()
	_ = nodes[2].Close()
	s := await(t, all[0], "the survivor", func(s *state) bool {
		return s.says("bad", fmt.Sprintf("%d,%03d slots without a second copy", s.Slots/1000, s.Slots%1000)) && s.Nodes[0].Slots.Served == s.Slots
	})
	if s.Headline.Title != "Entries were lost" {
		t.Errorf("the headline is %+v", s.Headline)
	}
	if s.Nodes[0].Slots.BackedUp != 0 || s.Safety.Level == "good" || !s.says("warn", "n2, n3 failed") {
		t.Errorf("it says:\n%s", s)
	}

	n := harness.StartNode(t, "n4", nodes[:1], small)
	s = await(t, New(n, Options{}).(*dashboard), "new backups", func(s *state) bool { return s.Safety.Level == "good" })
	if s.Headline.Title != "Entries were lost" || !strings.Contains(s.Safety.Text, "others were lost") {
		t.Errorf("a node that has joined since says:\n%s", s)
	}
}

// Below the fence a node is not ready, and the sampler takes its misses for no answer.
func TestBelowTheFence(t *testing.T) { harness.Virtual(t, testBelowTheFence) }

func testBelowTheFence(t *harness.Bubble) {
	n := harness.StartNode(t, "n1", nil, func(c *cluster.Config) { c.Fence = 2 })
	d := New(n, Options{}).(*dashboard)
	if h := d.state(0).Headline; h.Level != "bad" || h.Title != "n1 is not ready" || !strings.Contains(h.Text, "fence") {
		t.Errorf("the headline is %+v", h)
	}
	if _, err := d.probe(t.Context(), "k"); err == nil {
		t.Error("the sampler has an answer")
	}
}

// A node of the last release reports no health. Its figures are shown, and the headline is not green.
func TestOlderMember(t *testing.T) { harness.Virtual(t, testOlderMember) }

func testOlderMember(t *harness.Bubble) {
	nodes, all := start(t, 2, Options{})
	nodes[1].Handle("peercache/dashboard/report", func(ctx context.Context, _ string) ([]byte, error) {
		r, _ := all[1].report(ctx, 0)
		r.Health = nil
		return json.Marshal(r)
	})
	s := await(t, all[0], "backups", func(s *state) bool { return s.Safety.Level == "good" && len(s.Troubles) == 0 })
	if h := s.Headline; h.Level != "off" || h.Title != "Trouble on n2 cannot be seen" || s.Nodes[1].Budget == 0 {
		t.Errorf("it says:\n%s", s)
	}
}

// The name of a cache cannot steer a terminal.
func TestNamesInText(t *testing.T) { harness.Virtual(t, testNamesInText) }

func testNamesInText(t *harness.Bubble) {
	nodes, all := start(t, 1, Options{})
	_ = open(t, nodes[0], "a\x1b[2J\n\xff\u202eb", cluster.Options[string]{}).Set(t.Context(), "", "v")
	if got := all[0].state(0).String(); strings.Count(got, "a·[2J·\uFFFD·b") != 2 || strings.Contains(got, "\x1b") {
		t.Errorf("it prints %q", got)
	}
}

// headlineOf returns the state of two serving nodes, of which the second has sent some reports.
func headlineOf(now time.Time, reports ...*health) *state {
	c := collector{members: make(map[string]*member)}
	c.heard("n1", report{Now: time.Now().UnixMilli(), Health: &health{}}, nil)
	for _, h := range reports {
		c.heard("n2", report{Now: time.Now().UnixMilli(), Health: h}, nil)
	}
	s := &state{Now: now.UnixMilli(), Slots: 4096, Nodes: []nodeState{{Name: "n1", State: "alive"}, {Name: "n2", State: "alive"}}}
	s.judge(now, c.members, []*member{c.members["n1"], c.members["n2"]})
	return s
}

// Each counter reaches the headline, is then listed as past, and is gone after 15 minutes.
func TestEveryTroubleIsTold(t *testing.T) {
	of := func(c cluster.CacheStats) cluster.Stats {
		c.HitsOwned = 1000
		return cluster.Stats{Caches: map[string]cluster.CacheStats{"c": c}}
	}
	for want, stats := range map[string]cluster.Stats{
		"bad Entries were lost":             {SlotsLost: 1365},
		"bad 2 deletes not confirmed":       of(cluster.CacheStats{Unconfirmed: 2}),
		"bad 211 writes refused in doubt":   of(cluster.CacheStats{RefusedInDoubt: 211}),
		"bad 2 invalidated tags forgotten":  of(cluster.CacheStats{TagsForgotten: 2}),
		"bad 2 reads of a mismatched value": of(cluster.CacheStats{Mismatched: 2}),
		"bad 2 values not stored":           of(cluster.CacheStats{NotStored: 2}),
		"warn 2 values not decoded":         of(cluster.CacheStats{Undecodable: 2}),
		"warn 2 calls failed":               of(cluster.CacheStats{FailedReads: 1, FailedWrites: 1}),
		"bad 20 calls failed":               of(cluster.CacheStats{FailedReads: 20}),
		"warn 2 loads failed":               of(cluster.CacheStats{LoadFailures: 2}),
		"warn 2 sessions not extended":      of(cluster.CacheStats{PostponesFailed: 2}),
		"bad 2 evictions from c":            of(cluster.CacheStats{Protected: true, Usage: cache.Usage{Evictions: 2}}),

		"good No trouble in the last 15 minutes": of(cluster.CacheStats{Refused: 9, RefusedDeleted: 5}),
	} {
		var r recorder
		begin := time.Now()
		for _, after := range []time.Duration{0, kept - time.Second, kept + time.Second} {
			now := begin.Add(after)
			r.tally.note(now, &stats)
			if after > kept {
				want = "good No trouble in the last 15 minutes"
			}
			s := headlineOf(now, r.health(&stats, nil))
			if h := s.Headline; len(s.Troubles) == 0 && h.Level+" "+h.Title != want {
				t.Errorf("after %v the headline is %+v, want %q", after, h, want)
			}
			_, title, _ := strings.Cut(want, " ")
			if len(s.Troubles) > 0 && (after == 0 || s.Troubles[0].Title != title || !s.Troubles[0].Past) {
				t.Errorf("after %v, want %q as past trouble:\n%s", after, title, s)
			}
		}
	}
}

// A restart does not wipe out what a node has reported, and a node that is ready again is remembered.
func TestTroubleThatIsOver(t *testing.T) {
	now := time.Now()
	if h := headlineOf(now, &health{Run: 1, SlotsLost: 7, LostAt: now.UnixMilli()}, &health{Run: 2}).Headline; h.Title != "Entries were lost" {
		t.Errorf("after a restart the headline is %+v", h)
	}
	var r recorder
	for i, c := range []struct {
		err  error
		want string
	}{
		{errors.New("too few members"), "!!!  n2 is not ready"},
		{nil, "ok   No trouble"},
		{errors.New("below the fence"), "!!!  n2 is not ready"},
		{nil, " !   Earlier: n2 was not ready"},
	} {
		r.readiness.note(now, c.err)
		if got := headlineOf(now, r.health(&cluster.Stats{}, c.err)).String(); !strings.Contains(got, c.want) {
			t.Errorf("step %d: want %q in:\n%s", i, c.want, got)
		}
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
	sum, _ := all.sum(&s)
	misses := (&recent{caches: sum}).total(missed)
	if len(all.periods[0].caches) > maxCaches+1 || len(sum) > maxCaches+1 || misses != 5*caches*periods || sum["z"].Counts[notStored] != periods {
		t.Errorf("%d periods of %d caches; %d rows with %d misses; z has %+v", len(all.periods), len(all.periods[0].caches), len(sum), misses, sum["z"])
	}
}

func TestSafetyNamesTheMemberThatLimitsBackups(t *testing.T) {
	s := &state{Slots: 1, Nodes: []nodeState{{Name: "new", State: "alive"}, {Name: "old", State: "alive"}}}
	upgraded := &member{report: report{Backups: 2, LimitedBy: "old"}}
	upgraded.Slots = slots{Served: 1, BackedUp: 1}
	v := s.safety([]*member{upgraded, {report: report{Backups: 2}}})
	if v.Title != "Every entry has 2 backups" || !strings.Contains(v.Text, "old runs an older version") {
		t.Errorf("%+v", v)
	}
}
