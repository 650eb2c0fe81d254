//go:build long

package usersessions_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"
)

// A browser sends many requests at once, and each changes the session. They arrive at two replicas, and go on
// arriving, so that a save that has lost once meets fresh rivals.
func TestSimParallelChangesOfOneSession(t *testing.T) {
	const tabs, each = 100, 5
	eachKind(t, nil, func(s *site) {
		token := s.loginAt("ada")
		before := s.nodes[0].Stats().Requests["set"]
		var requests sync.WaitGroup
		var slowest [tabs]time.Duration
		for tab := range tabs {
			requests.Go(func() {
				for i := range each {
					begin := time.Now()
					s.save(s.begin([]store{s.a, s.b}[tab%2], token), "ada", fmt.Sprint(tab, " ", i))
					slowest[tab] = max(slowest[tab], time.Since(begin))
				}
			})
		}
		requests.Wait()
		sent, took := s.nodes[0].Stats().Requests["set"]-before, slices.Max(slowest[:])
		s.t.Logf("one replica has sent %d writes for %d saves, and the slowest request took %v", sent, tabs*each/2, took)
		if sent > tabs*each || took > 250*time.Millisecond {
			s.t.Error("the requests hold each other up")
		}
	})
}

// The session's owner hangs while the saves are on their way. Its successor cannot tell which have taken effect.
func TestSimParallelChangesDuringAHang(t *testing.T) {
	except := []string{"session"} // it never repeats a save over a later one
	eachKind(t, except, func(s *site) {
		token := s.loginAt("ada")
		time.AfterFunc(3*time.Millisecond, s.nodes[2].Freeze)
		defer s.nodes[2].Thaw()
		var requests sync.WaitGroup
		for tab := range 20 {
			requests.Go(func() {
				for i := range 3 {
					s.save(s.begin([]store{s.a, s.b}[tab%2], token), "ada", fmt.Sprint(tab, " ", i))
				}
			})
		}
		requests.Wait()
		if failed := s.cache.Stats().FailedWrites; failed > 0 {
			s.t.Errorf("%d writes count as failed", failed)
		}
	})
}
