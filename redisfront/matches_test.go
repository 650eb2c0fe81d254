//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// startWithPatterns returns a client of each of three servers, which share a log.
func startWithPatterns(t *harness.Bubble, log *harness.NodeLog, texts ...string) (clients []*client) {
	o := patterns(t, texts...)
	o.Logger = log.Logger()
	var nodes []*cluster.Node
	for i := range 3 {
		nodes = append(nodes, harness.StartNode(t, fmt.Sprint("n", i+1), nodes, nil))
	}
	for _, node := range nodes {
		s, err := New(node, o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		clients = append(clients, (&front{Server: s, t: t}).dialInMemory())
	}
	return clients
}

// untilChecked is long enough for a check of the patterns after a write.
const untilChecked = matchWait + 3*monitorEvery

func TestPatternWithoutAKeyWarns(t *testing.T) {
	for script, remedy := range map[string]string{
		"SET session:secret v => +OK":                   "compare the prefix and db=",
		"SELECT 3 => +OK \n HSET sess:secret f v => :1": "Give it db=3",
	} {
		harness.Virtual(t, func(t *harness.Bubble) {
			var log harness.NodeLog
			clients := startWithPatterns(t, &log, "sess:*=logins", "page:*=pages")
			f := clients[0].front
			clients[0].talk("SET page:1 v => +OK \n" + script)
			time.Sleep(3 * untilChecked)
			unmatched := f.symptoms().Unmatched
			if len(unmatched) != 1 || unmatched[0].Pattern != `"sess:*=logins"` || !strings.Contains(unmatched[0].Remedy, remedy) {
				t.Errorf("these have no key: %+v", unmatched)
			}
			if got := f.Stats().Unmatched; !got["logins"] || got["pages"] {
				t.Errorf("Stats has %v", got)
			}
			if log.Count("has matched no key") != 1 || log.Count("sess:*=logins", remedy) != 1 || strings.Contains(log.String(), "secret") {
				t.Errorf("want one warning, and no key:\n%s", &log)
			}
			clients[1].talk("SET sess:a v => +OK")
			time.Sleep(untilChecked)
			if f.Stats().Unmatched["logins"] || len(f.symptoms().Unmatched) != 0 || log.Count("has now matched") != 1 {
				t.Errorf("the warning stays after a login at another node:\n%s", &log)
			}
		})
	}
}

func TestPatternCausesNoFalseAlarm(t *testing.T) {
	for name, use := range map[string]func(a, b *client){
		"no key is written":            func(a, _ *client) { a.talk("GET k => nil \n DEL k => :0") },
		"only another pattern is used": func(a, _ *client) { a.talk("SET page:1 v => +OK") },
		"a login and a logout at another node": func(a, b *client) {
			b.talk("SET sess:a v => +OK \n DEL sess:a => :1")
			a.talk("SET k v => +OK")
		},
		"the first login comes a moment later": func(a, _ *client) {
			a.talk("SET k v => +OK")
			time.Sleep(matchWait / 2)
			a.talk("SET sess:a v => +OK")
		},
		"the cache has keys that no listener has seen": func(a, b *client) {
			if err := b.front.cache("logins").Set(b.t.Context(), "a", nil); err != nil {
				b.t.Fatal(err)
			}
			a.talk("SET k v => +OK")
		},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Virtual(t, func(t *harness.Bubble) {
				var log harness.NodeLog
				clients := startWithPatterns(t, &log, "sess:*=logins", "page:*=pages")
				use(clients[0], clients[1])
				time.Sleep(2 * untilChecked)
				if clients[0].front.Stats().Unmatched["logins"] || log.Count("has matched no key", "logins") != 0 {
					t.Errorf("there is a warning:\n%s", &log)
				}
			})
		})
	}
}

// The node that hangs may be the only one that has seen a login.
func TestSimPatternCausesNoAlarmInDoubt(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		server, err := New(nodes[0].Node, patterns(s.T, "sess:*=logins"))
		if err != nil {
			s.T.Fatal(err)
		}
		defer server.Close()
		if !server.learnMatches(s.T.Context()) {
			s.T.Error("members without a listener leave a doubt")
		}
		nodes[1].Freeze()
		defer nodes[1].Thaw()
		if server.learnMatches(s.T.Context()) {
			s.T.Error("a member that hangs leaves no doubt")
		}
	})
}
