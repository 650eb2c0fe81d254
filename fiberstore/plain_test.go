package fiberstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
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

// The third replica hangs while the others use keys of all owners.
func TestSimPlainOutlastsAPause(t *testing.T) {
	slow.Test(t)
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		s.BackedUp(1)
		ctx, end := context.Background(), time.Now().Add(12*time.Second)
		time.AfterFunc(time.Second, nodes[2].Freeze)
		time.AfterFunc(10*time.Second, nodes[2].Thaw)
		replicas := []*Plain{openPlain(t, nodes[0].Node), openPlain(t, nodes[1].Node)}
		var users sync.WaitGroup
		for user := range 40 {
			users.Go(func() { // as FixedWindow does, both replicas write one key
				time.Sleep(time.Second - time.Duration(user%8)*200*time.Microsecond)
				for range 3 {
					if err := replicas[user%2].Set(fmt.Sprint("shared ", user/4), []byte{byte(user)}, time.Minute); err != nil {
						t.Error(err)
					}
				}
			})
			users.Go(func() {
				p := replicas[user%2]
				time.Sleep(time.Second - time.Duration(user)*300*time.Microsecond) // some calls are in flight when it hangs
				for hits := int64(1); time.Now().Before(end); hits++ {
					key := fmt.Sprint(user, " ", hits)
					count, _, counting := p.IncrementWithContext(ctx, fmt.Sprint(user), 1, time.Minute)
					missing, missed := p.Get(key)
					stored := p.Set(key, []byte(key), time.Minute)
					got, read := p.Get(key)
					if err := errors.Join(counting, missed, stored, read, p.Delete(key)); err != nil {
						t.Error(err)
					}
					if count < hits || count > hits+1 || missing != nil || string(got) != key {
						t.Errorf("hit %d has the count %d, and reads %q and %q", hits, count, missing, got)
					}
					time.Sleep(500 * time.Millisecond)
				}
			})
		}
		users.Wait()
		for _, p := range replicas {
			if failed := p.c.Stats().FailedWrites; failed > 0 {
				t.Errorf("%d writes count as failed", failed)
			}
		}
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

func TestFullPlainForgetsNoAnswer(t *testing.T) {
	slow.Test(t)
	harness.Virtual(t, func(t *harness.Bubble) {
		node := harness.StartNodes(t, 2, func(c *cluster.Config) { c.Memory = 16 << 20 })[0]
		answers, err := NewPlain(node, PlainOptions{Name: "answers", NeverEvict: true})
		must(t, err)
		pages, value := openPlain(t, node), make([]byte, 32<<10)
		var stored []string
		for i := range 1000 {
			key := fmt.Sprint(i)
			must(t, pages.Set(key, value, time.Hour))
			if err := answers.Set(key, value, time.Hour); !errors.Is(err, cluster.ErrFull) {
				must(t, err)
				stored = append(stored, key)
			}
		}
		if len(stored) == 0 {
			t.Error("no answer was stored")
		}
		for _, key := range stored {
			if got, err := answers.Get(key); got == nil {
				t.Fatalf("answer %s is forgotten, error %v", key, err)
			}
		}
	})
}
