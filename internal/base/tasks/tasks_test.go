package tasks

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New()
		work := func(ctx context.Context) { Sleep(ctx, time.Second) }
		if !g.Single("a", work) || !g.Single("b", work) || g.Single("a", work) {
			t.Error("want one goroutine for each key")
		}
		time.Sleep(2 * time.Second)
		if !g.Single("a", work) {
			t.Error("a key stays taken after its goroutine has ended")
		}
		begin := time.Now()
		g.Stop()
		g.Wait()
		if took := time.Since(begin); took > 0 {
			t.Errorf("the goroutines ended %v after Stop", took)
		}
		if g.Go(work) || g.Single("c", work) {
			t.Error("a goroutine starts after Stop")
		}
	})
}

func TestRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			succeedsAt int
			want       []time.Duration // the calls, and the return
		}{
			{1, []time.Duration{0, 0}},
			{3, []time.Duration{0, 10, 30, 30}},
			{100, []time.Duration{0, 10, 30, 70, 120, 170, 200}},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 200)
			began := time.Now()
			var got []time.Duration
			Retry(ctx, 10, 50, func() bool {
				got = append(got, time.Since(began))
				return len(got) == c.succeedsAt
			})
			cancel()
			got = append(got, time.Since(began))
			if !slices.Equal(got, c.want) {
				t.Errorf("success at call %d: got the times %v, want %v", c.succeedsAt, got, c.want)
			}
		}
	})
}

func TestDistinct(t *testing.T) {
	for given, want := range map[string]string{"": "", "a": "a", "abc": "abc", "aab": "ab", "abacbdd": "abcd"} {
		keys := []byte(given)
		if got := Distinct(keys); string(got) != want || string(keys) != given {
			t.Errorf("%q gives %q, and is left as %q", given, got, keys)
		}
	}
}
