//go:build long

package health_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

const notFollowed = "this host's clock is ahead of most others"

func withAndWithoutQuorum(t *testing.T, story func(*site)) {
	for _, fence := range []int{0, 2} {
		t.Run(fmt.Sprint("fence ", fence), func(t *testing.T) {
			incident(t, func(s *site) {
				s.Change = func(c *cluster.Config) { c.Fence = fence }
				s.startFilled()
				story(s)
			})
		})
	}
}

// useClocks lets every member make versions, and deletes a tag.
func (s *site) useClocks() {
	s.must(s.sessions("b").Delete(s.T.Context(), s.logIn()...))
	s.must(harness.Open(s.T, s.nodes["a"].Node, "pages", cluster.Options[string]{}).InvalidateTags(s.T.Context(), "tag"))
}

func (s *site) expectHeld(name string, by time.Duration) {
	s.T.Helper()
	if held := node.Of(s.nodes[name].Node).Clock.Held(); (held - by).Abs() > 10*time.Millisecond {
		s.T.Errorf("%s holds its time back by %v, want %v", name, held, by)
	}
}

func TestClockThatJumpsAheadDoesNoHarm(t *testing.T) {
	withAndWithoutQuorum(t, func(s *site) {
		s.hosts["a"].SetClock(2*time.Hour, 0)
		time.Sleep(5 * time.Second)
		s.useClocks()
		s.expectNoHarm()
		time.Sleep(time.Minute) // the log looks that often
		s.hosts["a"].SetClock(0, 0)
		s.restartInTurn("b") // with a quorum, that moves the versions to what was announced
		time.Sleep(time.Minute)
		s.expectNoHarm()
		if began, ended := s.log.Count("WARN", notFollowed, "by=2h0m0s"), s.log.Count("is followed again"); began != 1 || ended != 1 {
			s.T.Errorf("%d lines tell of the beginning, and %d of the end:\n%s", began, ended, s.log.String())
		}
	})
}

func TestJoiningWithAClockAheadDoesNoHarm(t *testing.T) {
	withAndWithoutQuorum(t, func(s *site) {
		s.stop("a")
		s.hosts["a"].SetClock(2*time.Hour, 0)
		s.start("a")
		s.useClocks()
		s.restartInTurn("a", "c") // c may ask a for the time
		time.Sleep(compared)
		s.expectNoHarm()
		s.expectHeld("a", 2*time.Hour)
		s.expectHeld("c", 0)
	})
}

func TestClientWithAClockAheadIsHeldBack(t *testing.T) {
	withAndWithoutQuorum(t, func(s *site) {
		host := s.Host()
		host.SetClock(2*time.Hour, 0)
		client := s.StartOn(host, "client", s.Addrs(), func(c *cluster.Config) { c.Client, c.Bind = true, "" })
		<-harness.Joined(client.Node)
		s.nodes["client"] = client
		s.export("client")
		s.must(s.sessions("client").Set(s.T.Context(), "key", "user"))
		time.Sleep(compared)
		s.expectNoHarm()
		if lead := node.Of(client.Node).Clock.Wall().Sub(s.hosts["a"].Now()); lead.Abs() > 5*time.Second {
			s.T.Errorf("the client's time leads by %v", lead)
		}
		s.stop("client")
	})
}

// Clocks that were all behind are set right, as by a time service that was down.
func TestClocksThatAllJumpAreFollowed(t *testing.T) {
	withAndWithoutQuorum(t, func(s *site) {
		s.letClocksPass(10 * time.Minute)
		for _, name := range s.names() {
			s.expectHeld(name, 0)
		}
		s.expectNoHarm()
	})
}
