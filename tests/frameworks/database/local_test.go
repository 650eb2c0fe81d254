//go:build unix

package database

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/frameworks/released"
	"github.com/peercache/peercache/tests/tools/postgres"
)

// localProducts is the number of rows. The first changes only when the test says so.
const localProducts = 4

// localSite is a site whose replicas run the program localreplica, with a quorum of two.
type localSite struct {
	*site
	address string
	users   sync.WaitGroup
}

func TestNoLocalReadIsBehindUnderFaults(t *testing.T) {
	program := buildLocalReplica(t, "localreplica")
	s := startLocalSite(t, program)

	t.Log("a kill just after a commit")
	victim := s.replica(0)
	s.await("a replica has committed", func() bool {
		_ = victim.call("POST", "/raise/0?die", new(any))
		price, err := queryPrice(t.Context(), s.db, "0")
		return err == nil && price > 1
	})
	s.remove(victim)
	s.awaitHits(*s.live.Load()...)
	s.add(program)

	for _, fault := range []struct {
		name string
		set  func(p *replica, on bool) error
	}{
		{"a pause", func(p *replica, on bool) error {
			return p.Process.Signal(map[bool]os.Signal{true: syscall.SIGSTOP, false: syscall.SIGCONT}[on])
		}},
		{"a partition", func(p *replica, on bool) error { return p.call("POST", fmt.Sprint("/cut/", on), new(any)) }},
	} {
		t.Log(fault.name)
		s.awaitHits(*s.live.Load()...)
		away, writer := s.replica(0), s.replica(1)
		if err := fault.set(away, true); err != nil {
			t.Fatal(err)
		}
		s.raiseFirst(writer)
		read := make(chan error)
		go func() { read <- s.readPrice(away, "", 0) }() // a paused replica gets this as soon as it resumes
		s.raiseFirst(writer)
		if err := fault.set(away, false); err != nil {
			t.Fatal(err)
		}
		<-read
		s.awaitHits(*s.live.Load()...)
		if stats := s.statsOf(away); len(stats.Local.Drops) == 0 {
			t.Errorf("after %s, the replica shows no drop", fault.name)
		}
	}
}

func TestNoLocalReadIsBehindInAnUpgrade(t *testing.T) {
	present := buildLocalReplica(t, "localreplica")
	for _, release := range released.Compatible {
		t.Run(release.Version, func(t *testing.T) {
			source := filepath.Join(release.CheckOut(t), "tests/frameworks/database/localreplica")
			upgradeAndRollBack(t, buildLocalReplica(t, source), present)
		})
	}
}

func upgradeAndRollBack(t *testing.T, older, present string) {
	s := startLocalSite(t, older)
	replace := func(program string, indexes ...int) {
		for _, i := range indexes {
			old := s.replica(i)
			s.leave(old)
			s.add(program, old.Args[1:]...)
			for _, p := range *s.live.Load() {
				s.raiseFirst(p)
			}
			s.await("every entry has a backup", s.membersAreBackedUp)
		}
	}
	t.Log("the members are upgraded, and then the client")
	replace(present, 0, 0, 0)
	s.awaitHits(*s.live.Load()...)
	replace(present, 0)
	s.awaitHits(*s.live.Load()...)

	t.Log("the members are rolled back, and then the client")
	replace(older, 0, 0, 0, 0)
	s.awaitHits(*s.live.Load()...)
}

func buildLocalReplica(t *testing.T, source string) string {
	program := filepath.Join(t.TempDir(), "replica")
	released.Run(t, source, "go", "build", "-ldflags=-w", "-o", program)
	return program
}

// startLocalSite starts three members and a client, and users that read and change prices until the test ends.
func startLocalSite(t *testing.T, program string) *localSite {
	s := &localSite{address: postgres.Start(t)}
	s.site = &site{t: t, db: createProducts(t, s.address, localProducts)}
	s.live.Store(new([]*replica))
	for range 3 {
		s.add(program)
	}
	s.add(program, "-client")

	ctx, stop := context.WithCancel(t.Context())
	repeat := func(call func(*replica)) {
		s.users.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
				live := *s.live.Load()
				call(live[rand.N(len(live))])
			}
		})
	}
	for range 3 {
		repeat(func(p *replica) { _ = s.readPrice(p, "", rand.N(localProducts)) }) // a killed replica does not answer
	}
	repeat(func(p *replica) {
		if p.call("POST", fmt.Sprint("/raise/", 1+rand.N(localProducts-1)), new(any)) == nil {
			s.changes.Add(1)
		}
	})
	t.Cleanup(func() {
		stop()
		s.users.Wait()
		t.Logf("%d reads, %d changes", s.reads.Load(), s.changes.Load())
	})
	s.awaitHits(*s.live.Load()...)
	return s
}

func (s *localSite) replica(i int) *replica { return (*s.live.Load())[i] }

func (s *localSite) add(program string, args ...string) {
	live := *s.live.Load()
	p := startProgram(s.t, exec.Command(program, args...), s.address, live)
	p.gossip = strings.TrimPrefix(p.gossip, "gossip=")
	s.live.Store(new(append(slices.Clone(live), p)))
}

func (s *localSite) remove(p *replica) {
	s.live.Store(new(slices.DeleteFunc(slices.Clone(*s.live.Load()), func(other *replica) bool { return other == p })))
}

func (s *localSite) leave(p *replica) {
	s.remove(p)
	_ = p.input.Close()
	if err := p.Wait(); err != nil {
		s.t.Errorf("a replica has left with %v", err)
	}
}

// raiseFirst changes the first product through a replica. On a busy machine, Change may refuse.
func (s *localSite) raiseFirst(writer *replica) {
	s.await("a replica has committed", func() bool { return writer.call("POST", "/raise/0", new(any)) == nil })
}

func (s *localSite) statsOf(p *replica) (stats cluster.Stats) {
	if err := p.call("GET", "/stats", &stats); err != nil {
		s.t.Error(err)
	}
	return stats
}

// awaitHits returns when each replica has the first product in its cache.
func (s *localSite) awaitHits(replicas ...*replica) {
	for _, p := range replicas {
		s.await("a replica has hits", func() bool {
			before := s.statsOf(p).Unwritten["prices"]
			err := s.readPrice(p, "", 0)
			after := s.statsOf(p).Unwritten["prices"]
			return err == nil && after.Misses == before.Misses
		})
	}
}

func (s *localSite) membersAreBackedUp() bool {
	backedUp, slots := 0, 0
	for _, p := range *s.live.Load() {
		if stats := s.statsOf(p); !stats.Client {
			backedUp, slots = backedUp+stats.SlotsBackedUp, stats.Slots
		}
	}
	return backedUp == slots
}
