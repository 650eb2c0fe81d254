//go:build long

package redisfront

import (
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testutil"
)

func TestScriptsWithFIPS(t *testing.T) {
	if !testutil.IsFIPS() {
		testutil.RerunWithFIPS(t)
		return
	}
	dir := t.TempDir()
	nodes := startNodes(t, 2, func(c *cluster.Config) {
		c.Secret = harness.TestSecret
		c.DataDir = dir + "/" + c.Name
	})
	c := serve(t, nodes[0], Options{}).dial()
	c.talk(`SET k 1 => +OK`)
	c.talk(`
		EVAL ` + increment + ` 1 k => :2
		EVALSHA ` + c.do("SCRIPT", "LOAD", increment) + ` 1 k => :3
		EVAL return(redis.sha1hex('')) 0 => da39a3ee5e6b4b0d3255bfef95601890afd80709`)
}
