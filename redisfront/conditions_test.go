package redisfront

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

// The key's owner decides NX and XX, so they need no read.
func TestConditionsTakeOneRequest(t *testing.T) {
	node := startNodes(t, 2)[0]
	c, k := serve(t, node, Options{}).dial(), harness.Elsewhere(node, databaseCache(0))
	c.talk(`
		SET ` + k + ` a XX          => nil
		SET ` + k + ` b NX EX 99999 => +OK
		SETNX ` + k + ` c           => :0
		SET ` + k + ` d NX          => nil
		SET ` + k + ` e XX          => +OK`)
	if sent := node.Stats().Requests; sent["get"] != 0 || sent["set"] < 5 {
		t.Errorf("the node has sent %v", sent)
	}
	c.talk(`
		GET ` + k + ` => e
		TTL ` + k + ` => :-1`)
}
