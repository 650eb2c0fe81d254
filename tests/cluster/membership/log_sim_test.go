//go:build long

package membership

import (
	"bytes"
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Each thing that happens to the members is one line on every node.
func TestSimLog(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		var log harness.NodeLog
		s.Change = func(c *cluster.Config) {
			if c.Name == "n1" {
				c.Logger = log.Logger()
			}
		}
		check := func(what, want string) {
			t.Helper()
			time.Sleep(20 * time.Second) // far more than gossip needs
			if got := log.Next(); got != want {
				t.Errorf("%s:\n%swant\n%s", what, got, want)
			}
		}
		nodes := s.Cluster(3)
		check("start", `level=INFO msg="cluster: serving" name=n1 gossip=127.1.0.2:7946 peer=127.1.0.2:32768 members=1
level=INFO msg="cluster: member joined" member=n2 members=2
level=INFO msg="cluster: member joined" member=n3 members=3
`)
		s.Leave(nodes[1])
		n2 := s.JoinOn(nodes[1].Host, "n2")
		check("restart", `level=INFO msg="cluster: member left" member=n2 members=2
level=INFO msg="cluster: member joined" member=n2 members=3
`)
		s.Crash(false, nodes[2])
		check("crash", `level=INFO msg="cluster: member lost" member=n3 why="it refuses connections" members=2
`)
		n3 := s.JoinOn(nodes[2].Host, "n3")
		check("start after a crash", `level=INFO msg="cluster: member joined" member=n3 members=3
`)
		s.Net.Split([]string{nodes[0].Host.Name()}, harness.HostsOf([]*harness.SimNode{n2, n3}), simnet.BlackHole)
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
		got := log.Next()
		// Entries are missing only if the two losses are noticed close together.
		got = regexp.MustCompile(`.*before their entries had new copies" backups=1\n`).ReplaceAllString(got, "")
		for _, line := range []string{
			`level=INFO msg="cluster: member lost" member=n2 why="it does not answer" members=`,
			`level=INFO msg="cluster: member lost" member=n3 why="it does not answer" members=`,
			`level=WARN msg="cluster: too few members answer`,
			`level=WARN msg="cluster: no connection to a member: calls that need it fail" member=n2`,
			`level=WARN msg="cluster: no connection to a member: calls that need it fail" member=n3`,
			`level=WARN msg="cluster: still no quorum`,
			`level=WARN msg="cluster: alone: lost n2 and n3 of 3 members"` + "\n",
		} {
			if n := bytes.Count([]byte(got), []byte(line)); n != 1 {
				t.Errorf("cut off, it says %d times %s:\n%s", n, line, got)
			}
		}
		if n := bytes.Count([]byte(got), []byte("\n")); n != 7 {
			t.Errorf("cut off, it logs %d lines:\n%s", n, got)
		}
		s.Net.Heal()
		s.Agreed()
		time.Sleep(20 * time.Second)
		got = log.Next()
		if n := bytes.Count([]byte(got), []byte("\n")); n != 4 || !bytes.Contains([]byte(got), []byte(`level=INFO msg="cluster: enough members again" members=3`)) {
			t.Errorf("healed, it logs:\n%s", got)
		}
		s.Crash(false, n2, n3)
		time.Sleep(20 * time.Second)
		if got = log.Next(); strings.Count(got, `before their entries had new copies" backups=1`) != 1 {
			t.Errorf("after a crash of more members than there are backups it logs:\n%s", got)
		}
		s.Leave(nodes[0])
		check("leave", `level=INFO msg="cluster: leaving" name=n1
level=INFO msg="cluster: left" name=n1
`)
	})
}

// A node that leaves as soon as it has started logs its start first.
func TestSimLogShortLife(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		for range 20 {
			var log harness.NodeLog
			h := s.Host()
			cfg := s.Config("n1", h, h.Process(), nil)
			cfg.Logger = log.Logger()
			n, err := cluster.Start(context.Background(), cfg)
			if err != nil {
				t.Error(err)
				return
			}
			if err := n.Leave(context.Background()); err != nil {
				t.Error(err)
			}
			_ = n.Close()
			got := log.Next()
			if !regexp.MustCompile(`^.*"cluster: serving" .* members=1\n.*"cluster: leaving" .*\n.*"cluster: left" .*\n$`).MatchString(got) {
				t.Errorf("it logs\n%s", got)
				return
			}
		}
	})
}

// A wrong entry of Join beside a right one is one line, once the node has served for a while.
func TestSimLogWrongSeed(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Join("n1")
		var log harness.NodeLog
		s.Use(s.StartOn(s.Host(), "n2", append(s.Addrs(), "cahce.test"), func(c *cluster.Config) { c.Logger, harness.Env(c).Resolver = log.Logger(), new(harness.Names) }))
		s.Agreed()
		time.Sleep(time.Hour)
		got := log.Next()
		want := `level=WARN msg="cluster: entries of Join lead to no member: lookup cahce.test: no such host"` + "\n"
		if strings.Count(got, want) != 1 || strings.Count(got, "\n") != 2 {
			t.Errorf("it logs\n%s", got)
		}
	})
}

// A process that was stopped says so, and says when it goes on.
func TestSimLogStopped(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Join("n1")
		var log harness.NodeLog
		n2 := s.JoinWith(s.Host(), "n2", func(c *cluster.Config) { c.Logger = log.Logger() })
		s.Agreed()
		time.Sleep(time.Second)
		log.Next()
		n2.Freeze()
		time.Sleep(1500 * time.Millisecond)
		n2.Thaw()
		time.Sleep(10 * time.Second)
		got := log.Next()
		if strings.Count(got, "\n") != 2 || !strings.Contains(got, "the process was paused") || !strings.Contains(got, "resumed after a pause") {
			t.Errorf("it logs\n%s", got)
		}
	})
}
