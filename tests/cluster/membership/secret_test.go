//go:build long

package membership

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

func TestSecret(t *testing.T) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 3, harness.WithSecret(harness.TestSecret))
	caches := harness.OpenAll(t, nodes, "c")
	if err := caches[0].Set(ctx, "k", []byte("v")); err != nil {
		t.Fatal(err)
	}
	for _, c := range caches {
		if v, err := c.Get(ctx, "k"); string(v) != "v" {
			t.Errorf("%q, %v", v, err)
		}
	}
	for name, secret := range map[string]string{"wrong": testsecret.New(), "none": ""} {
		stranger, err := cluster.Start(ctx, cluster.Config{Name: name, Secret: secret, Join: []string{nodes[0].GossipAddr()}, JoinWait: time.Millisecond})
		if err == nil {
			_ = stranger.Close()
		}
		if err == nil || !strings.Contains(err.Error(), nodes[0].GossipAddr()) {
			t.Errorf("%s secret: error %v", name, err)
		}
	}
	harness.WaitAgreed(t, nodes...)
	for _, c := range caches {
		if v, err := c.Get(ctx, "k"); string(v) != "v" {
			t.Errorf("after the strangers: %q, %v", v, err)
		}
	}
}
