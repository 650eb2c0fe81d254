package node_test

import (
	"reflect"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// nodeOf returns the node on which a cache was opened. The API has no way back to it.
func nodeOf[V any](c *cluster.Cache[V]) *cluster.Node {
	return (*cluster.Node)(reflect.ValueOf(c).Elem().FieldByName("n").UnsafePointer())
}

func register[V any](c *cluster.Cache[V]) (*registry.Namespace, error) {
	return node.Of(nodeOf(c)).Inside().Register(c.Name())
}
