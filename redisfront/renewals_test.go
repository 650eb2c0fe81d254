//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/symptoms"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimDeletionsThatAreMostlyFollowedByAWriteWarn(t *testing.T) {
	for name, c := range map[string]struct {
		deletions, writes, keys int
		writer                  int // the deletions go to node 0
		warns                   bool
	}{
		"each login is renewed":           {deletions: 40, writes: 40, keys: 40, warns: true},
		"through another node":            {deletions: 40, writes: 40, keys: 40, writer: 1, warns: true},
		"few sessions, several times":     {deletions: 20, writes: 20, keys: 5, warns: true},
		"some late saves":                 {deletions: 40, writes: 15, keys: 40},
		"some late saves on another node": {deletions: 40, writes: 15, keys: 40, writer: 1},
		"too few to tell":                 {deletions: 3, writes: 3, keys: 3},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
				var log harness.NodeLog
				o := patterns(s.T, "sess:*=logins,keep-deleted=1m")
				o.Logger = log.Logger()
				var clients []*client
				for _, n := range s.Cluster(2) {
					server, err := New(n.Node, o)
					if err != nil {
						s.T.Fatal(err)
					}
					defer server.Close()
					clients = append(clients, (&front{Server: server, t: s.T}).dialOwn())
				}
				for i := range c.deletions {
					clients[0].talk(fmt.Sprintf("DEL sess:secret%d => :0", i%c.keys))
					if i >= c.deletions-c.writes {
						clients[c.writer].talk(fmt.Sprintf("SET sess:secret%d v => +OK", i%c.keys))
					}
				}
				time.Sleep(3 * monitorEvery)
				want, status := 0, clients[c.writer].front.symptoms().Rewritten
				if c.warns {
					want = 1
				}
				if len(status) != want || log.Count("most deletions", "cache=logins", "reserve=0.5") != want || strings.Contains(log.String(), "secret") {
					s.T.Errorf("want %d warnings, and no key. The status gets %+v, and the log is:\n%s", want, status, &log)
				}
			})
		})
	}
}

// No node sees enough lost logins to judge them alone.
func TestSimRenewalsOfAllNodesAddUp(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		var log harness.NodeLog
		o := patterns(s.T, "sess:*=logins,keep-deleted=1m")
		o.Logger = log.Logger()
		for i, n := range s.Cluster(3) {
			server, err := New(n.Node, o)
			if err != nil {
				s.T.Fatal(err)
			}
			defer server.Close()
			c := (&front{Server: server, t: s.T}).dialOwn()
			for j := range minRenewals - 1 {
				c.talk(fmt.Sprintf("DEL sess:%d-%d => :0 \n SET sess:%[1]d-%[2]d v => +OK", i, j))
			}
		}
		time.Sleep(3 * monitorEvery)
		if log.Count("most deletions") == 0 {
			s.T.Errorf("every login was lost, and the log is:\n%s", &log)
		}
	})
}

// Otherwise one node's deletions of a minute would be compared with another's dropped writes of a quarter of an hour.
func TestRenewalsStartOverOnAllNodesAtOnce(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	var early, late rewrittenCache
	early.recentRenewals(start).Deletions++
	late.recentRenewals(start.Add(time.Minute)).Dropped++
	end := start.Add(symptoms.Kept)
	if a, b := *early.recentRenewals(end), *late.recentRenewals(end); a != b {
		t.Errorf("the nodes have %+v and %+v, want no counts", a, b)
	}
}
