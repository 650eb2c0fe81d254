package fiberstore

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func openPlain(t testing.TB, node *cluster.Node) *Plain {
	t.Helper()
	p, err := NewPlain(node, PlainOptions{})
	must(t, err)
	return p
}

func TestPlainKeepsTheContractOfFiber(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 2, nil)
		a, b, sessions := openPlain(t, nodes[0]), openPlain(t, nodes[1]), open(t, nodes[0], Options{})
		want := func(key, value string) {
			t.Helper()
			got, err := b.Get(key)
			if err != nil || string(got) != value || (got == nil) != (value == "") {
				t.Errorf("%.10q has %q, %v, want %q", key, got, err, value)
			}
			clear(got) // it is the caller's
		}
		v, long := []byte("v"), strings.Repeat("k", 1<<20)
		must(t, a.Set("", v, 0), a.Set("empty", nil, 0), a.Set("past", v, 0), a.Set("past", v, -1), a.Delete(""), a.Delete("none"))
		must(t, a.Set("short", v, time.Second), a.Set("endless", v, time.Minute), a.Set("endless", v, 0), a.Set(long+"1", v, 0))
		must(t, a.Set("again", v, 0), a.Delete("again"), a.Set("again", v, 0), sessions.Set("login", v, 0))
		for _, key := range []string{"short", "short", "again", long + "1"} {
			want(key, "v")
		}
		must(t, a.Delete(long+"1"), a.Set(long+"2", v, 0))
		time.Sleep(2 * time.Minute)
		for _, key := range []string{"", "empty", "past", "short", long + "1", "login"} {
			want(key, "")
		}
		want("endless", "v")
		must(t, a.Reset(), a.Set("new", v, 0), a.Close())
		want("endless", "")
		want("new", "v")
		if login, err := sessions.Get("login"); login == nil {
			t.Errorf("Reset has removed a session, error %v", err)
		}
	})
}

func TestIncrement(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx, nodes := t.Context(), harness.StartNodes(t, 2, nil)
		replicas := []*Plain{openPlain(t, nodes[0]), openPlain(t, nodes[1])}
		must(t, replicas[0].Set("endless", []byte("7"), 0), replicas[0].Set("text", []byte("x"), time.Hour))
		const s = time.Second
		for i, step := range []struct {
			what       string
			after      time.Duration
			key        string
			delta      int64
			exp        time.Duration
			count      int64
			timeToLive time.Duration
		}{
			{"0 starts no counter", 0, "k", 0, 60 * s, 0, 0},
			{"nor does a credit", 0, "k", -1, 60 * s, 0, 0},
			{"a hit does", 0, "k", 2, 60 * s, 2, 60 * s},
			{"the end stays", 10 * s, "k", 1, 60 * s, 3, 50 * s},
			{"0 reads", 0, "k", 0, 0, 3, 50 * s},
			{"a credit for an earlier window", 0, "k", -1, 40 * s, 3, 50 * s},
			{"a credit below 0", 0, "k", -4, 51 * s, 3, 50 * s},
			{"a credit", 0, "k", -3, 51 * s, 0, 50 * s},
			{"the window goes on at 0", 0, "k", 1, 60 * s, 1, 50 * s},
			{"the next window", 51 * s, "k", 1, 30 * s, 1, 30 * s},
			{"a number without an end is no counter", 0, "endless", 1, 30 * s, 1, 30 * s},
		} {
			time.Sleep(step.after)
			count, left, err := replicas[i%2].IncrementWithContext(ctx, step.key, step.delta, step.exp)
			if err != nil || count != step.count || left.Round(s) != step.timeToLive {
				t.Errorf("%s: %d for %v, want %d for %v, error %v", step.what, count, left, step.count, step.timeToLive, err)
			}
		}
		for what, call := range map[string]struct {
			key   string
			delta int64
			exp   time.Duration
		}{"a text": {"text", 1, s}, "no time": {"new", 1, 0}, "an overflow": {"k", 1<<63 - 1, s}, "no key": {"", 1, s}} {
			if _, _, err := replicas[0].IncrementWithContext(ctx, call.key, call.delta, call.exp); err == nil {
				t.Errorf("%s is no error", what)
			}
		}

		var hits sync.WaitGroup
		var counts sync.Map
		for i := range 100 {
			hits.Go(func() {
				count, _, err := replicas[i%2].IncrementWithContext(ctx, "parallel", 1, time.Minute)
				if _, twice := counts.Swap(count, true); err != nil || twice || count > 100 {
					t.Errorf("a hit gets the count %d, error %v", count, err)
				}
			})
		}
		hits.Wait()
	})
}

func TestPlainWritesOutlastTheirVisitor(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		p := openPlain(t, harness.StartNodes(t, 2, nil)[0])
		gone, hangUp := context.WithCancel(context.Background())
		hangUp()
		must(t, p.SetWithContext(gone, "k", []byte("v"), 0))
		must(t, p.DeleteWithContext(gone, "k"))
	})
}
