package usersessions_test

import (
	"context"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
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
	slow.Test(t)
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
