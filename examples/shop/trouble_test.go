//go:build unix

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/peercache/peercache/cluster"

	"github.com/peercache/peercache/tests/tools/slow"
)

// The shop runs as three processes, and users log in and out all the time. Whatever happens to the
// replicas, every login that has succeeded is known on all of them, and every such logout holds.
func TestLoginsAndLogoutsHoldInTrouble(t *testing.T) {
	slow.Programs(t)
	s := &site{crowd: newCrowd(t), t: t, database: quickDatabase(t)}
	for i := range s.replicas {
		s.start(i)
	}
	s.run(t)
	s.phase("no fault", func() {})
	s.phase("a pause of 5 s", func() {
		p := s.replicas[1].Load()
		p.signal(t, syscall.SIGSTOP)
		time.Sleep(5 * time.Second)
		p.signal(t, syscall.SIGCONT)
	})
	s.phase("a kill", func() { _ = s.end(2, syscall.SIGKILL) })
	s.phase("its replacement", func() { s.start(2) })
	s.phase("restarts in turn", func() {
		for i := range s.replicas {
			if err := s.end(i, syscall.SIGTERM); err != nil {
				t.Errorf("replica %d has not ended in order: %v", i+1, err)
			}
			s.awaitUsers(150, 100)
			s.start(i)
		}
	})
	s.phase("50,000 invalidated tags", func() {
		for batch := range 50_000 / tagsPerImport {
			url := fmt.Sprint(s.replicas[batch%3].Load().office, "/import/", batch)
			if res, text := s.send(t.Context(), "POST", url, "", nil); res.StatusCode != http.StatusOK {
				t.Fatalf("the import has failed: %s", text)
			}
		}
	})
}

// quickDatabase returns the shop's database with the cheapest hash, so that bcrypt does not limit the logins.
func quickDatabase(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "shop.db")
	if err := createUsers(t.Context(), file); err != nil {
		t.Fatal(err)
	}
	db, err := openDatabase(file)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	hash, err := bcrypt.GenerateFromPassword([]byte("lovelace"), bcrypt.MinCost)
	if err == nil {
		_, err = db.ExecContext(t.Context(), "UPDATE users SET hash = ?", hash)
	}
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// site is the replicas with their users. Only the test's goroutine calls its methods.
type site struct {
	*crowd
	t        *testing.T
	database string
}

// serving returns the replicas that get requests.
func (s *site) serving() (list []*process) {
	for i := range s.replicas {
		if p := s.replicas[i].Load(); p != nil {
			list = append(list, p)
		}
	}
	return list
}

func (s *site) start(replica int) {
	var join []string
	for _, p := range s.serving() {
		join = append(join, p.gossip)
	}
	s.replicas[replica].Store(startProcess(s.t, fmt.Sprint("replica-", replica+1), s.database, join))
}

// end ends a replica while it has requests in flight.
func (s *site) end(replica int, how syscall.Signal) error {
	p := s.replicas[replica].Swap(nil)
	p.signal(s.t, how)
	return p.Wait()
}

// phase causes trouble, lets more users come and go, and then checks all sessions.
func (s *site) phase(name string, trouble func()) {
	s.awaitUsers(20, 0) // the trouble begins with requests in flight
	began, logins, logouts := time.Now(), s.logins.Load(), s.logouts.Load()
	trouble()
	during := fmt.Sprintf("%d logins and %d logouts in %.1f s", s.logins.Load()-logins, s.logouts.Load()-logouts, time.Since(began).Seconds())
	s.awaitBackups() // one backup covers one fault at a time
	s.awaitUsers(150, 100)
	s.checkAll()
	s.t.Logf("%s: %s; with the time after it %d and %d; %d failed requests, %d checks",
		name, during, s.logins.Load()-logins, s.logouts.Load()-logouts, s.failures.Swap(0), s.checks.Swap(0))
	if lost, undead := s.lost.Load(), s.undead.Load(); lost > 0 || undead > 0 {
		s.t.Fatalf("%s: %d pages did not know a login, and %d knew a user who had logged out", name, lost, undead)
	}
}

// checkAll asks every replica about every session. Users rest meanwhile: on a slow machine they
// would add sessions faster than these can be checked.
func (s *site) checkAll() {
	s.resting.Store(true)
	defer s.resting.Store(false)
	all := s.list(&s.all)
	var checking sync.WaitGroup
	for _, p := range s.serving() {
		for part := range slices.Chunk(all, len(all)/4+1) {
			checking.Go(func() { // each request has a timeout
				for _, session := range part {
					if !s.check(s.t.Context(), p, session) {
						s.t.Errorf("%s fails although the trouble is over", p.name)
						return
					}
				}
			})
		}
	}
	checking.Wait()
}

// awaitUsers fails the test unless that many more logins and logouts succeed.
func (s *site) awaitUsers(logins, logouts int64) {
	logins, logouts = s.logins.Load()+logins, s.logouts.Load()+logouts
	await(s.t, "logins and logouts succeed", func() bool { return s.logins.Load() >= logins && s.logouts.Load() >= logouts })
}

// awaitBackups waits until the serving replicas are the members, and every slot has its backup.
func (s *site) awaitBackups() {
	await(s.t, "every slot has a backup", func() bool {
		var stats cluster.Stats
		backedUp := 0
		for _, p := range s.serving() {
			_, text := s.send(s.t.Context(), "GET", p.office+"/stats", "", nil)
			if json.Unmarshal([]byte(text), &stats) != nil || stats.Members != len(s.serving()) {
				return false
			}
			backedUp += stats.SlotsBackedUp
		}
		return backedUp == stats.Slots
	})
}
