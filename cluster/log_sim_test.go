package cluster

import (
	"bytes"
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/sim"
)

// Each thing that happens to the members is one line on every node.
func TestSimLog(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		var log nodeLog
		s.change = func(c *Config) {
			if c.Name == "n1" {
				c.Logger = log.logger()
			}
		}
		check := func(what, want string) {
			t.Helper()
			time.Sleep(20 * time.Second) // far more than gossip needs
			if got := log.next(); got != want {
				t.Errorf("%s:\n%swant\n%s", what, got, want)
			}
		}
		nodes := s.cluster(3)
		check("start", `level=INFO msg="cluster: serving" name=n1 gossip=127.1.0.2:7946 peer=127.1.0.2:32768 members=1
level=INFO msg="cluster: member joined" member=n2 members=2
level=INFO msg="cluster: member joined" member=n3 members=3
`)
		s.leave(nodes[1])
		n2 := s.joinOn(nodes[1].host, "n2")
		check("restart", `level=INFO msg="cluster: member left" member=n2 members=2
level=INFO msg="cluster: member joined" member=n2 members=3
`)
		s.crash(false, nodes[2])
		check("crash", `level=INFO msg="cluster: member lost" member=n3 why="its process is gone" members=2
`)
		n3 := s.joinOn(nodes[2].host, "n3")
		check("start after a crash", `level=INFO msg="cluster: member joined" member=n3 members=3
`)
		s.net.Split([]string{nodes[0].host.Name()}, hostsOf([]*simNode{n2, n3}), sim.BlackHole)
		time.Sleep(20 * time.Second)
		for _, m := range nodes[0].Members() {
			if !m.Self && m.State != "dead" {
				t.Errorf("cut off, it lists %+v", m)
			}
		}
		if n := len(nodes[0].Members()); n != 3 {
			t.Errorf("cut off, it lists %d members", n)
		}
		time.Sleep(2 * time.Minute)
		got := log.next()
		// Entries are missing only if the two losses are noticed close together.
		got = regexp.MustCompile(`.*before their entries had new copies" backups=1\n`).ReplaceAllString(got, "")
		for _, line := range []string{
			`level=INFO msg="cluster: member lost" member=n2 why="it does not answer" members=`,
			`level=INFO msg="cluster: member lost" member=n3 why="it does not answer" members=`,
			`level=WARN msg="cluster: alone: lost n2 and n3 of 3 members"` + "\n",
		} {
			if n := bytes.Count([]byte(got), []byte(line)); n != 1 {
				t.Errorf("cut off, it says %d times %s:\n%s", n, line, got)
			}
		}
		if n := bytes.Count([]byte(got), []byte("\n")); n != 3 {
			t.Errorf("cut off, it logs %d lines:\n%s", n, got)
		}
		s.net.Heal()
		s.agreed()
		time.Sleep(20 * time.Second)
		got = log.next()
		if n := bytes.Count([]byte(got), []byte("\n")); n != 3 || !bytes.Contains([]byte(got), []byte(`level=INFO msg="cluster: enough members again" members=3`)) {
			t.Errorf("healed, it logs:\n%s", got)
		}
		s.crash(false, n2, n3)
		time.Sleep(20 * time.Second)
		if got = log.next(); strings.Count(got, `before their entries had new copies" backups=1`) != 1 {
			t.Errorf("after a crash of more members than there are backups it logs:\n%s", got)
		}
		s.leave(nodes[0])
		check("leave", `level=INFO msg="cluster: leaving" name=n1
level=INFO msg="cluster: left" name=n1
`)
	})
}

// A node that leaves as soon as it has started logs its start first.
func TestSimLogShortLife(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		for range 20 {
			var log nodeLog
			h := s.host()
			cfg := s.config("n1", h, h.Process(), nil)
			cfg.Logger = log.logger()
			n, err := Start(context.Background(), cfg)
			if err != nil {
				t.Error(err)
				return
			}
			if err := n.Leave(context.Background()); err != nil {
				t.Error(err)
			}
			_ = n.Close()
			got := log.next()
			if !regexp.MustCompile(`^.*"cluster: serving" .* members=1\n.*"cluster: leaving" .*\n.*"cluster: left" .*\n$`).MatchString(got) {
				t.Errorf("it logs\n%s", got)
				return
			}
		}
	})
}

// A wrong entry of Join beside a right one is one line, once the node has served for a while.
func TestSimLogWrongSeed(t *testing.T) {
	needLong(t)
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		s.join("n1")
		var log nodeLog
		s.use(s.startOn(s.host(), "n2", append(s.addrs(), "cahce.test"), func(c *Config) { c.Logger, c.resolver = log.logger(), new(names) }))
		s.agreed()
		time.Sleep(time.Hour)
		got := log.next()
		want := `level=WARN msg="cluster: entries of Join lead to no member: lookup cahce.test: no such host"` + "\n"
		if strings.Count(got, want) != 1 || strings.Count(got, "\n") != 2 {
			t.Errorf("it logs\n%s", got)
		}
	})
}

// A process that was stopped says so, and says when it goes on.
func TestSimLogStopped(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		s.join("n1")
		var log nodeLog
		n2 := s.joinWith(s.host(), "n2", func(c *Config) { c.Logger = log.logger() })
		s.agreed()
		time.Sleep(time.Second)
		log.next()
		n2.freeze()
		time.Sleep(1500 * time.Millisecond)
		n2.thaw()
		time.Sleep(10 * time.Second)
		got := log.next()
		if strings.Count(got, "\n") != 2 || !strings.Contains(got, "the process was stopped") || !strings.Contains(got, "the process goes on") {
			t.Errorf("it logs\n%s", got)
		}
	})
}

// Crashes that lose entries are one line on every node that is left; others are none.
func TestSimLogLostEntries(t *testing.T) {
	needLong(t)
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		var log nodeLog
		s.change = func(c *Config) {
			if c.Name == "n1" {
				c.Logger = log.logger()
			}
		}
		nodes := s.cluster(6)
		s.settled()
		s.kill(nodes[1])
		s.settled()
		s.kill(nodes[2])
		s.settled()
		if got := log.next(); strings.Contains(got, "WARN") {
			t.Errorf("one after another:\n%s", got)
		}
		s.kill(nodes[3])
		s.kill(nodes[4])
		time.Sleep(time.Minute)
		if got := log.next(); strings.Count(got, "WARN") != 1 || !strings.Contains(got, "entries are missing: lost ") {
			t.Errorf("two at once:\n%s", got)
		}
	})
}
