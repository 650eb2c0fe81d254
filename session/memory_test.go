package session

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

func nodeWith(t *testing.T, memory int64) (*cluster.Node, *Cluster) {
	t.Helper()
	nodes := clustertest.Start(t, 1, func(c *cluster.Config) { c.Memory = memory })
	return nodes[0], open(t, nodes, Options{})[0]
}

func customer(i int) CachedSession {
	return CachedSession{Token: fmt.Sprintf("%064x", i), AuthenticationStrategy: "native", User: &CachedSessionUser{
		Identifier: fmt.Sprintf("customer%d@example.com", i), Verified: true,
		ChannelPermissions: []ChannelPermissions{{Token: "default-token", Code: "__default_channel__", Permissions: []string{"Authenticated"}}},
	}}
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // the second empties the pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
