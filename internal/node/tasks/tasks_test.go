package tasks

import (
	"context"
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
