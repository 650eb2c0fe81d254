//go:build long

package calls

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestOptionsWithoutUnit(t *testing.T) { harness.Virtual(t, testOptionsWithoutUnit) }

func testOptionsWithoutUnit(t *harness.Bubble) {
	var log harness.NodeLog
	n := harness.StartNode(t, "solo", nil, func(c *cluster.Config) { c.Logger = log.Logger() })
	load := func(context.Context, string) (int, error) { return 1, nil }
	for name, d := range map[string]time.Duration{"bare": 3600, "right": time.Minute} {
		o := cluster.Options[int]{TTL: d, KeepDeleted: d, LoadTimeout: d, NegativeTTL: d, Fresh: d, Load: load}
		if _, err := harness.NewCache(n, name, o); err != nil {
			t.Fatal(err)
		}
	}
	for _, setting := range []string{"TTL", "KeepDeleted", "LoadTimeout", "NegativeTTL", "Fresh"} {
		if log.Count("WARN", "Options."+setting+" ", "nanoseconds=3600", "cache=bare") != 1 {
			t.Errorf("no warning for %s in:\n%s", setting, &log)
		}
	}
	if log.Count("cache=right") != 0 {
		t.Errorf("a warning for a minute:\n%s", &log)
	}
}

func TestConfigAndCallsWithoutUnit(t *testing.T) { harness.Virtual(t, testConfigAndCallsWithoutUnit) }

func testConfigAndCallsWithoutUnit(t *harness.Bubble) {
	var log harness.NodeLog
	n := harness.StartNode(t, "solo", nil, func(c *cluster.Config) { c.Logger, c.NearTTL, c.JoinWait = log.Logger(), 5, 2 })
	c := harness.OpenBytes(t, n, "c")
	if err := c.Touch(t.Context(), "k", time.Nanosecond); !errors.Is(err, cluster.ErrNotFound) || log.Count("WARN", "the TTL of a call") != 0 {
		t.Errorf("a Touch that ends a value returns %v, and logs:\n%s", err, &log)
	}
	for range 2 {
		if err := c.Set(t.Context(), "k", nil, cluster.TTL(3600)); err != nil {
			t.Fatal(err)
		}
	}
	for _, setting := range []string{"Config.NearTTL", "Config.JoinWait", "the TTL of a call"} {
		if log.Count("WARN", setting, "nanoseconds") != 1 {
			t.Errorf("want one warning for %s in:\n%s", setting, &log)
		}
	}
}
