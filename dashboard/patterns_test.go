//go:build long

package dashboard

import (
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/redis/layout"
	"github.com/peercache/peercache/redisfront"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestPatternsThatDifferAreTrouble(t *testing.T) {
	harness.Virtual(t, testPatternsThatDifferAreTrouble)
}

func testPatternsThatDifferAreTrouble(t *harness.Bubble) {
	nodes, all := start(t, 3, Options{})
	listen := func(n *cluster.Node, patterns ...redisfront.Pattern) *redisfront.Server {
		s, err := redisfront.New(n, redisfront.Options{Patterns: patterns})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		return s
	}
	a := listen(nodes[0])
	listen(nodes[1], redisfront.Pattern{Match: "sess:*", Cache: "logins"})
	s := await(t, all[2], "a red page", func(s *state) bool { return s.Headline.Level == "bad" })
	if want := nodes[1].Name() + ` has the pattern "sess:*=logins", and ` + nodes[0].Name() + " does not"; !strings.Contains(s.Headline.Text, want) {
		t.Errorf("the headline is %+v, want %s", s.Headline, want)
	}
	_ = a.Close()
	a = listen(nodes[0], redisfront.Pattern{Match: "sess:*", Cache: "logins", TTL: time.Hour})
	await(t, all[2], "a warning", func(s *state) bool { return s.says("warn", "The options of a Redis pattern differ") })
	_ = a.Close()
	s = await(t, all[2], "no trouble", func(s *state) bool { return s.Headline.Level == "good" })
	if s.row(layout.Cache).Name != "" {
		t.Error("the page lists the listeners' own cache")
	}
}
