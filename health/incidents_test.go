package health_test

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/redisfront"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

func TestLossOutlastsEveryProcess(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.startFilled()
		s.kill("b", "c")
		s.pass(scrapeEvery)
		c := s.expect(health.Red, "entries_lost", "node_missing", "node_alone", "entries_without_backup")
		s.matches(c.Title, "^About a third of the entries were lost when b and c failed$")
		s.matches(c.Next, `^Start b and c\. `)
		if s.log.Count("level=ERROR", "condition=entries_lost") != 1 {
			s.T.Errorf("the log is:\n%s", s.log.String())
		}
		s.start("b", "c")
		s.BackedUp(1)
		s.restartInTurn("a", "b", "c")
		s.matches(s.expect(health.Red, "entries_lost").Title, c.Title)

		sessions, err := cluster.NewCache(s.nodes["b"].Node, "sessions", cluster.Options[string]{KeepDeleted: 4 * time.Minute})
		s.must(err)
		for i := range 90 {
			_ = sessions.Set(s.T.Context(), fmt.Sprint(i), "a login") // a third is refused
		}
		s.expect(health.Red, "entries_lost", "many_refusals_in_doubt")
		s.alerts("critical EntriesLost")
		time.Sleep(4 * time.Minute)
		s.expect(health.Amber, "refusals_in_doubt")
	})
}

func TestKilledNodeStaysAway(t *testing.T) {
	slow.Test(t)
	incident(t, func(s *site) {
		s.startFilled()
		s.kill("c")
		s.BackedUp(1)
		s.restartInTurn("a", "b") // and nobody has looked
		s.matches(s.expect(health.Amber, "node_missing").Next, `^Start c\. .*gone for good`)
		s.alerts("warning NodeMissing")
		s.start("c")
		s.stop("c")
		s.expect(health.Green)
		s.matches(s.log.String(), `has ended" condition=node_missing`)
	})
}

func TestRollingRestartIsBusy(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.Change = s.withFolder
		s.startFilled()
		seen := make(map[health.Level]health.Verdict)
		look := func(nodes map[string]*harness.SimNode) {
			for range 40 {
				for _, n := range nodes {
					v := health.Watch(n.Node).Local()
					seen[v.Level] = v
				}
				time.Sleep(100 * time.Millisecond)
			}
		}
		for _, name := range []string{"a", "b", "c"} {
			var looking sync.WaitGroup
			withLeaver := maps.Clone(s.nodes)
			looking.Go(func() { look(withLeaver) })
			s.stop(name)
			looking.Wait()
			s.pass(scrapeEvery)
			s.start(name)
			s.scrape()
			look(s.nodes)
		}
		delete(seen, health.Green)
		if _, busy := seen[health.Busy]; !busy || len(seen) > 1 {
			s.T.Errorf("the verdicts were %+v", seen)
		}
		s.expect(health.Green)
		s.alerts()
	})
}

func TestRecurringPauses(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.startFilled()
		b := s.nodes["b"]
		key := s.OwnedBy(b, "keep", 1)[0]
		for i := range 6 {
			b.Freeze()
			time.AfterFunc(2500*time.Millisecond, b.Thaw)
			time.Sleep(2 * time.Second)
			s.must(s.nodes["a"].Keep.Set(s.T.Context(), key, nil)) // stalls
			if i == 0 {
				s.expect(health.Green)
				continue
			}
			s.matches(s.expect(health.Amber, "pauses_recur").Title, "on b$")
		}
		s.alerts("warning PausesRecur")
	})
}

func TestMostMembersAreSilent(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.Change = func(c *cluster.Config) { c.Patience = 30 * time.Second }
		s.startFilled()
		for _, n := range s.take([]string{"b", "c"}) {
			n.Freeze()
			defer n.Thaw()
		}
		time.Sleep(10 * time.Second)
		s.matches(s.expect(health.Red, "no_quorum", "member_silent").Evidence, "a waits for b and c, with a patience of 30s")
	})
}

// Each side of a partition learns afterwards what the other has seen.
func TestNodesAgreeAfterAPartition(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.startFilled()
		s.Isolate(s.nodes["c"])
		_ = s.nodes["c"].C.Set(s.T.Context(), "page", make([]byte, 1_100_000))
		time.Sleep(10 * time.Second)
		s.Net.Heal()
		s.Agreed()
		s.BackedUp(1)
		s.expect(health.Amber, "values_not_stored")
		s.matches(fmt.Sprint(health.Watch(s.nodes["a"].Node).Local().Earlier), "Nothing is served on c.*c ran all the time, and lost contact")
	})
}

func TestLargePageIsAmber(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.startFilled()
		if s.nodes["a"].C.Set(s.T.Context(), "page", make([]byte, 1_100_000)) == nil {
			s.T.Fatal("the page was stored")
		}
		s.expect(health.Amber, "values_not_stored")
		s.alerts("warning ValuesNotStored")
	})
}

// redisSetter starts a Redis listener, and returns a function that sends it a SET.
func (s *site) redisSetter(n *harness.SimNode, p redisfront.Pattern) func(key string, size int) (reply string) {
	server, err := redisfront.New(n.Node, redisfront.Options{Patterns: []redisfront.Pattern{p}, Password: "a password for the test"})
	s.must(err)
	s.T.Cleanup(func() { _ = server.Close() })
	l, err := n.Proc.Listen(s.T.Context(), "tcp", n.Host.Addr()+":6379")
	s.must(err)
	go func() { _ = server.Serve(l) }() // ends with the server
	conn, err := n.Proc.Dial(s.T.Context(), "tcp", l.Addr().String())
	s.must(err)
	replies := bufio.NewReader(conn)
	send := func(args ...string) string {
		command := fmt.Sprintf("*%d\r\n", len(args))
		for _, arg := range args {
			command += fmt.Sprintf("$%d\r\n%s\r\n", len(arg), arg)
		}
		_, err := io.WriteString(conn, command)
		s.must(err)
		reply, err := replies.ReadString('\n')
		s.must(err)
		return reply
	}
	send("AUTH", "a password for the test")
	return func(key string, size int) string { return send("SET", key, strings.Repeat("v", size)) }
}

func TestLargePageOfARedisClientIsAmber(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.startFilled()
		set := s.redisSetter(s.nodes["a"], redisfront.Pattern{Match: "page:*", Cache: "pages"})
		s.matches(set("page:1", 1_100_000), "^-")
		s.expect(health.Amber, "values_not_stored")
	})
}

func TestPagesEvictSessionsWithAWrongPrefix(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.Change = func(c *cluster.Config) { c.Memory = 5 << 20 }
		s.startFilled()
		set := s.redisSetter(s.nodes["a"], redisfront.Pattern{Match: "session:*", Cache: "logins", KeepDeleted: time.Minute})
		set("sess:1", 100)
		s.pass(scrapeEvery)
		s.expect(health.Amber, "pattern_unmatched")
		for i := range 200 {
			set(fmt.Sprint("page:", i), 50<<10)
		}
		s.matches(s.expect(health.Red, "unprotected_keys_evicted", "pattern_unmatched").Evidence, `session:\*=logins`)
		s.alerts("critical UnprotectedKeysEvicted", "warning PatternUnmatched")
	})
}

func TestAloneWithAWrongAddress(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		wrong := s.hosts["b"].Addr() + ":7999"
		s.Change = func(c *cluster.Config) { c.Join = []string{wrong} }
		s.start("a")
		s.matches(s.expect(health.Amber, "node_alone", "entries_without_backup").Evidence, wrong+": .*refused")
		if v := fmt.Sprint(health.Watch(s.nodes["a"].Node).Local()); strings.Contains(v, "Start another") {
			s.T.Errorf("it says %s", v)
		}
		s.alerts("warning NodeAlone", "warning EntriesWithoutBackup")
	})
}

func TestAloneWithAWrongSecret(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		s.Change = func(c *cluster.Config) {
			c.Secret = wire.NewSecret()
			if c.Name == "b" {
				c.Join = nil
			}
		}
		s.start("a")
		s.start("b")
		s.take([]string{"b"})
		s.pass(2 * scrapeEvery)
		s.matches(s.expect(health.Red, "not_ready", "node_alone", "entries_without_backup").Evidence, s.hosts["b"].Addr()+".* refused this node: .*secret")
		s.alerts("critical NotReady", "warning NodeAlone", "warning EntriesWithoutBackup")
	})
}

// A member without a monitor refuses the reports, as one of an older version does. Nobody keeps asking it.
func TestMemberWithoutAMonitor(t *testing.T) {
	slow.Long(t)
	incident(t, func(s *site) {
		isQuiet := func() {
			s.T.Helper()
			before := s.nodes["a"].Stats().Requests["ask"]
			s.pass(time.Minute)
			if asked := s.nodes["a"].Stats().Requests["ask"] - before; asked > 0 {
				s.T.Errorf("an idle node has sent %d requests", asked)
			}
		}
		s.start("a", "b")
		older := s.JoinOn(s.hosts["c"], "c")
		time.Sleep(spread)
		s.matches(s.expect(health.Unknown, "member_unseen").Title, "on c ")
		isQuiet()
		health.Watch(older.Node)
		s.expect(health.Green)
		isQuiet()
	})
}

func TestClientHasTheVerdict(t *testing.T) {
	slow.Test(t)
	incident(t, func(s *site) {
		s.startFilled()
		client := s.StartOn(s.Host(), "client", s.Addrs(), func(c *cluster.Config) { c.Client, c.Bind = true, "" })
		defer client.Close()
		<-harness.Joined(client.Node)
		health.Watch(client.Node)
		s.nodes["client"] = client
		s.expect(health.Green)
		_ = client.C.Set(s.T.Context(), "page", make([]byte, 1_100_000))
		s.kill("c")
		s.expect(health.Amber, "node_missing", "values_not_stored")
	})
}
