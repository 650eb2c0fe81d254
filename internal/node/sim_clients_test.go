//go:build long

package node_test

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/tests/tools/harness"
)

// serves tells whether a node would answer a Get by itself.
func serves(n *harness.SimNode, key string) bool {
	ok := node.Of(n).Inside().Memory.Find(node.Behind(n.C).Core().Namespace(), ring.NewHasher("c").Hash(key), key, new(cache.Hit)) != 0
	return ok
}
