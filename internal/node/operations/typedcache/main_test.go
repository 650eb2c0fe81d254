//go:build long

package typedcache_test

import (
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func register[V any](c *cluster.Cache[V]) (*registry.Namespace, error) {
	return node.Of(harness.NodeOf(c)).Caches.Add([]byte(c.Name()))
}
