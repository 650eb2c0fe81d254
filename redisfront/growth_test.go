//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestGrowingCollectionWarnsLongBeforeTheLimit(t *testing.T) {
	for kind, add := range map[string][]string{
		"hash": {"HSET", "secret", "f", "v"},
		"set":  {"SADD", "secret"},
		"zset": {"EVAL", "return redis.call('zadd', KEYS[1], 1, ARGV[1])", "1", "secret"},
	} {
		var log harness.NodeLog
		f := startOne(t, Options{Logger: log.Logger()})
		c, tenth := f.dial(), strings.Repeat("x", node.Of(f.node).Gate.MaxValue()/10)
		c.talk("SET string " + strings.Repeat(tenth, 9) + " => +OK")
		for i := 1; i <= 10; i++ {
			args := append(add[:len(add):len(add)], fmt.Sprint(i, tenth))
			if kind == "hash" {
				args = append(args, "v")
			}
			reply, growing := c.do(args...), f.Stats().Growing
			if strings.HasPrefix(reply, "-TOOLARGE") != (i == 10) || (len(growing) == 1) != (i >= 3) {
				t.Fatalf("a %s of %d tenths gets %s, and these grow: %v", kind, i, reply, growing)
			}
			if i >= 3 && (growing[0].Type != kind || growing[0].Cache != "redis-0" || growing[0].Bytes/len(tenth) != i) {
				t.Errorf("a %s of %d tenths shows as %+v", kind, i, growing[0])
			}
		}
		for _, what := range []string{"grows towards", "is full"} {
			if log.Count(what, "type="+kind, "cache=redis-0", "-max-value") != 1 || strings.Contains(log.String(), "secret") {
				t.Errorf("want one line with %q, and no key:\n%s", what, &log)
			}
		}
	}
}

// At the highest limit the command itself refuses the write, and the cache never sees it.
func TestCollectionIsFullAtTheHighestLimit(t *testing.T) {
	f := serve(t, startNodes(t, 1, func(c *cluster.Config) { c.Memory, c.MaxValue = 128<<20, 16<<20 })[0], Options{})
	c, value := f.dial(), strings.Repeat("x", 9<<20)
	c.expect("the first field", c.do("HSET", "k", "a", value), ":1")
	c.expect("the second field", c.do("HSET", "k", "b", value), "-TOOLARGE …")
	if growing := f.Stats().Growing; len(growing) != 1 || growing[0].Type != "hash" || growing[0].Bytes <= growing[0].Limit {
		t.Errorf("the full hash shows as %+v", growing)
	}
}
