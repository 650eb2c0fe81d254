//go:build long

package usersessions_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/usersessions"
	"github.com/peercache/peercache/tests/tools/harness"
)

// withCalls runs f on one node with scs. call is an EndSessions of ada that does some other work, and ends no session.
func withCalls(t *testing.T, f func(s *site, call func(ctx context.Context, work func()) error)) {
	harness.Virtual(t, func(t *harness.Bubble) {
		node := harness.StartNodes(t, 1, nil)[0]
		at, err := kinds["scs"](node)
		check(t.T, err)
		s := &site{t: t.T, ctx: t.Context(), a: at, b: at, cache: harness.OpenBytes(t.T, node, cacheName)}
		adapter, err := usersessions.NewAdapter(s.cache, usersessions.Library[string]{})
		check(t.T, err)
		f(s, func(ctx context.Context, work func()) error {
			return adapter.WithNotices(ctx, "ada", func() error {
				work()
				return nil
			})
		})
	})
}

func TestCallThatIsOverHidesNoneThatRuns(t *testing.T) {
	withCalls(t, func(s *site, call func(context.Context, func()) error) {
		s.must(call(s.ctx, func() {
			stolen := s.login(s.a, "ada")
			s.must(s.a.EndOtherSessions(s.ctx, "ada", stolen))
			s.wantRefusal(s.begin(s.a, stolen), "ada")
		}))
	})
}

func TestUnfinishedCallRefusesRenewalsForAMinute(t *testing.T) {
	withCalls(t, func(s *site, call func(context.Context, func()) error) {
		ctx, giveUp := context.WithCancel(s.ctx)
		if call(ctx, giveUp) == nil {
			t.Error("a call without its last notice returns nil")
		}
		s.wantRefusal(s.begin(s.a, s.login(s.a, "ada")), "ada")
		time.Sleep(time.Minute)
		s.wantRenewal(s.begin(s.a, s.login(s.a, "ada")), "ada")
	})
}

// A handler's deadline passes while a replica hangs. Its user logs in again, and repeats the change of the password.
func TestUnfinishedCallRefusesRenewalsOnlyUntilItsDeadline(t *testing.T) {
	withCalls(t, func(s *site, call func(context.Context, func()) error) {
		stolen := s.login(s.a, "ada")
		ctx, cancel := context.WithTimeout(s.ctx, 2*time.Second)
		defer cancel()
		var thief *request
		err := call(ctx, sync.OnceFunc(func() {
			time.Sleep(1900 * time.Millisecond)
			thief = s.begin(s.a, stolen)
			<-ctx.Done()
		}))
		if err == nil {
			t.Error("a call without its last notice returns nil")
		}
		s.wantRefusal(thief, "ada")
		owner := s.begin(s.a, s.login(s.a, "ada"))
		s.must(s.a.EndSessions(owner.ctx, "ada"))
		s.wantRenewal(owner, "ada")
	})
}

// Renewals pass again after a minute, so such a call proves nothing.
func TestCallOfOverAMinuteIsRepeated(t *testing.T) {
	withCalls(t, func(s *site, call func(context.Context, func()) error) {
		attempts := 0
		s.must(call(s.ctx, func() {
			attempts++
			if attempts == 1 {
				time.Sleep(61 * time.Second)
			} else {
				s.wantRefusal(s.begin(s.a, s.login(s.a, "ada")), "ada")
			}
		}))
		err := call(s.ctx, func() { time.Sleep(61 * time.Second) })
		if attempts != 2 || !errors.Is(err, cluster.ErrUnavailable) {
			t.Errorf("a call has made %d attempts, and one that is always slow returns %v", attempts, err)
		}
	})
}
