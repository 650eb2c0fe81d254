//go:build long

package dashboard

import (
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/redis/growth"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestGrowingCollectionIsTrouble(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes, all := start(t, 2, Options{})
		hash := growth.Collection{Cache: "redis-0", Type: "hash", Bytes: 300, Limit: 1000}
		growth.Of(nodes[0]).Note(hash, time.Now())
		s := await(t, all[1], "a warning", func(s *state) bool { return s.Headline.Title == "A collection in redis-0 keeps growing" })
		if h := s.Headline; h.Level != "warn" || !strings.Contains(h.Text, "A hash has 30 %") || !strings.Contains(h.Text, "-max-value") {
			t.Errorf("the headline is %+v", h)
		}
		hash.Bytes = 1001
		growth.Of(nodes[1]).Note(hash, time.Now())
		s = await(t, all[1], "a red page", func(s *state) bool { return s.says("bad", "A collection in redis-0 is full") })
		if s.says("warn", "A collection in redis-0 keeps growing") {
			t.Error("the page has the hash twice")
		}
	})
}
