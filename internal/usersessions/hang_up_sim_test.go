//go:build long

package usersessions_test

import (
	"context"
	"runtime"
	"testing"
	"time"
)

// beginAndHangUp begins a request on b, whose visitor leaves while the handler runs.
func (s *site) beginAndHangUp(token string) *request {
	s.t.Helper()
	ctx, hangUp := context.WithCancel(s.ctx)
	defer hangUp()
	r, err := s.b.begin(ctx, token)
	s.must(err)
	return r
}

func TestSimSaveOutlastsItsVisitor(t *testing.T) {
	eachKind(t, nil, func(s *site) {
		s.want("ada", "", s.save(s.beginAndHangUp(""), "ada", ""))

		token := s.loginAt("ada")
		s.save(s.beginAndHangUp(token), "ada", "tea")
		s.want("ada", "tea", token)

		slow := s.beginAndHangUp(token)
		s.must(s.a.logout(s.ctx, token))
		s.saveLate(slow, token)

		// This visitor leaves while the save waits for a failover.
		token = s.loginAt("ada")
		ctx, hangUp := context.WithCancel(s.ctx)
		r, err := s.b.begin(ctx, token)
		s.must(err)
		s.nodes[2].Freeze()
		defer s.nodes[2].Thaw()
		time.AfterFunc(time.Second, hangUp)
		s.save(r, "ada", "milk")
		s.want("ada", "milk", token)
	})
}

// A browser gives up a slow page when its user clicks on "log out". That page's handler still saves what it has read.
func TestSimAbandonedViewUndoesNoLogout(t *testing.T) {
	except := []string{"session", "fiber2"}
	eachKind(t, except, func(s *site) {
		token := s.login(s.a, "ada")
		slow := s.beginAndHangUp(token)
		s.save(s.beginAndHangUp(token), "", "")
		for range 100 {
			s.save(s.begin(s.b, token), "", "")
		}
		s.save(slow, "ada", "")
		s.want("", "", token)
	})
}

// derivations make the contexts with which a handler may save. With Fiber, they may also begin at c.Context().
var derivations = map[string]func(*testing.T, context.Context) context.Context{
	"the same":      func(_ *testing.T, ctx context.Context) context.Context { return ctx },
	"WithoutCancel": func(_ *testing.T, ctx context.Context) context.Context { return context.WithoutCancel(ctx) },
	"WithTimeout": func(t *testing.T, ctx context.Context) context.Context {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		t.Cleanup(cancel)
		return ctx
	},
	"a type of its own": func(_ *testing.T, ctx context.Context) context.Context { return struct{ context.Context }{ctx} },
	"c.Context()": func(_ *testing.T, ctx context.Context) context.Context {
		if c, isFiber := ctx.(*fiberContext); isFiber {
			return c.Context()
		}
		return ctx
	},
}

func TestSimDerivedContextUndoesNoLogout(t *testing.T) {
	eachKind(t, cannotMatch, func(s *site) {
		for name, derive := range derivations {
			for _, cart := range []string{"", "tea"} {
				s.t.Logf("%s, with the cart %q", name, cart)
				token := s.login(s.a, "ada")
				slow := s.begin(s.b, token)
				slow.use(derive(s.t, slow.ctx))
				s.save(s.begin(s.a, token), "", "")
				s.save(slow, "ada", cart)
				s.want("", "", token)
			}
		}
	})
}

// The requests in between only read, so nothing tells them from one whose visitor has hung up.
func TestSimAbandonedViewOutlastsOtherReads(t *testing.T) {
	eachKind(t, cannotMatch, func(s *site) {
		token := s.login(s.a, "ada")
		slow := s.beginAndHangUp(token)
		s.save(s.begin(s.a, token), "", "")
		for range 100 {
			s.beginAndHangUp(token)
		}
		runtime.GC()
		s.save(slow, "ada", "tea")
		s.want("", "", token)
	})
}

// A logout first reads its session, and its visitor may have left by then. With Gin, that read is in the handler.
func TestSimLogoutOutlastsAHangUpBeforeItsRead(t *testing.T) {
	except := []string{"session"} // after a failed read, its application asks the database
	eachKind(t, except, func(s *site) {
		gone, hangUp := context.WithCancel(s.ctx)
		hangUp()
		for range 10 { // so that b has no copy of some
			token := s.loginAt("ada")
			r, err := s.b.begin(gone, token)
			if err != nil {
				s.t.Error(err)
				return
			}
			s.save(r, "", "")
			s.want("", "", token)
		}
	})
}
