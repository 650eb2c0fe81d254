package cluster_test

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/ring"
	"github.com/peercache/peercache/tests/tools/harness"
)

// serves tells whether a node would answer a Get by itself.
func serves(n *harness.SimNode, key string) bool {
	ok := n.Inside().Server.ReadMemory(n.C.Inside().Known(), ring.NewHasher("c").Hash(key), key, new(cache.Hit))
	return ok
}
