//go:build long

package dashboard

import (
	"io"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/symptoms"
	"github.com/peercache/peercache/redisfront"
	"github.com/peercache/peercache/tests/tools/harness"
)

// sendToListener starts a Redis listener, and sends it commands.
func sendToListener(t *harness.Bubble, n *cluster.Node, p redisfront.Pattern, commands string) {
	server, err := redisfront.New(n, redisfront.Options{Patterns: []redisfront.Pattern{p}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	process := t.Procs[n.Name()]
	l, err := process.Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = server.Serve(l) }() // ends with the server
	c, err := process.Dial(t.Context(), "tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	if _, err := io.WriteString(c, commands); err != nil {
		t.Fatal(err)
	}
}

func TestListenerReachesThePageOfAnotherNode(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes, all := start(t, 2, Options{})
		sendToListener(t, nodes[0], redisfront.Pattern{Match: "sess:*", Cache: "logins"}, "SELECT 1\nSET sess:a v\n")
		expectTrouble(t, all[1], `The Redis pattern "sess:*=logins" has matched no key`, "db=1", "logs everybody out once")
	})
}

func TestSymptomsAreTroubleAndThenPast(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes, all := start(t, 2, Options{})
		began := time.Now()
		stall := func(client string, since time.Duration) func(*symptoms.Report) {
			return func(r *symptoms.Report) {
				r.Stalled = append(r.Stalled, symptoms.Stall{Subscribers: true, Count: 1, Client: client, For: since})
			}
		}
		endFirst := symptoms.Of(nodes[0]).Add(stall("a:1", 7*time.Second))
		expectTrouble(t, all[1], "A Redis client does not read", "n1 has 1 subscriber", "a:1", "7 s")
		endSecond := symptoms.Of(nodes[1]).Add(stall("b:1", 9*time.Second))
		expectTrouble(t, all[1], "A Redis client does not read", "a:1", "b:1")
		endFirst()
		endSecond()

		for i, n := range nodes {
			symptoms.Of(n).Add(func(r *symptoms.Report) {
				age := time.Since(began) + time.Duration(i)*time.Second
				r.Closed = append(r.Closed, symptoms.Closing{Reason: "r", Title: "It was closed", Client: "a:1", Age: age, Earlier: 1})
				r.Rewritten = append(r.Rewritten, symptoms.Rewritten{Cache: "logins", Age: age, Detail: "Most deletions are followed by a dropped write."})
			})
		}
		time.Sleep(2 * step)
		s := expectTrouble(t, all[1], "A Redis client was disconnected", "It was closed (2 times)", "a:1 on n1", " s ago")
		if s.Headline.Title != "Deleted keys of logins are written again" || len(s.Troubles) != 2 || s.Troubles[0].Past || !s.Troubles[1].Past {
			t.Errorf("what lasts does not come first, or something is there twice:\n%s", s)
		}
		time.Sleep(5 * time.Minute)
		s = expectTrouble(t, all[1], "Deleted keys of logins are written again", "Most deletions", "session.use_strict_mode")
		if len(s.Troubles) != 3 || !s.Troubles[0].Past || !s.Troubles[1].Past || !s.Troubles[2].Past {
			t.Errorf("what is over is not marked as past:\n%s", s)
		}
		time.Sleep(kept)
		await(t, all[1], "no trouble", func(s *state) bool { return s.Headline.Level == "good" && len(s.Troubles) == 0 })
	})
}
