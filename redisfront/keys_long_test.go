//go:build long

package redisfront

import (
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
)

func TestFailureOfTheClusterIsNeverNilOrZero(t *testing.T) {
	nodes := startNodes(t, 2, func(c *cluster.Config) { c.Fence = 2 })
	f := serve(t, nodes[0], Options{})
	c := f.dial()
	_ = nodes[1].Close()
	await(t, "the node is below its fence", func() bool { return strings.Contains(c.do("GET", "k"), "Fence") })
	for _, command := range []string{
		"GET k", "MGET k l", "EXISTS k", "TTL k", "SET k v", "SET k v XX", "DEL k", "DEL k l", "INCR k", "HGET k f",
		"RENAME k l", "MSETNX k 1 l 2", "SCAN 0", "KEYS *", "DBSIZE", "FLUSHDB",
	} {
		before := f.Stats().Errors["unavailable"]
		c.talk(command + " => -UNAVAILABLE …unavailable…")
		f.expectErrors("unavailable", before+1)
	}
	c.pipe("MULTI => +OK \n GET k => +QUEUED \n EXEC => [-UNAVAILABLE …unavailable…]")
}
