package health_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/tests/tools/slow"
)

// The cluster has gone on without c. Only the return of a helps then, also while c answers again.
func TestSecondPauseIsBlamedForTheQuorum(t *testing.T) {
	slow.Test(t)
	incident(t, func(s *site) {
		s.startFilled()
		expectBlame := func(conditions ...string) {
			s.T.Helper()
			c := s.expect(health.Red, conditions...)
			s.matches(c.Next, `^Check the machine, the process and the network of a\. If one is gone for good[^.]*\.$`)
			s.matches(c.Evidence, `b misses 1 of 2 members: a\. Of two equal halves, only the one with a may serve`)
			text := fmt.Sprint(health.Watch(s.nodes["b"].Node).Verdict(s.T.Context()).Conditions)
			if strings.Contains(text, "Bind") || strings.Contains(text, "No answer from b") {
				s.T.Errorf("it says %s", text)
			}
		}
		resumeFirst := s.pause("c")
		defer resumeFirst()
		time.Sleep(40 * time.Second)
		defer s.pause("a")()
		time.Sleep(7 * time.Second)
		expectBlame("no_quorum", "node_missing", "member_silent")
		time.Sleep(35 * time.Second)
		expectBlame("no_quorum", "node_missing", "entries_without_backup")
		resumeFirst()
		time.Sleep(7 * time.Second)
		expectBlame("no_quorum", "node_missing", "entries_without_backup")
	})
}
