package cluster

import (
	"context"
	"testing"
	"time"
)

func TestLacksUnit(t *testing.T) {
	for _, d := range []time.Duration{1, 60, 3600, 86400, 604800, 2592000, 31536000, 3600000, 86400000} {
		if !lacksUnit(d) {
			t.Errorf("%d passes", d)
		}
	}
	for _, d := range []time.Duration{-1, 0, time.Millisecond, 1500 * time.Microsecond, 9 * time.Millisecond, time.Second / 3, time.Hour} {
		if lacksUnit(d) {
			t.Errorf("%v is suspected", d)
		}
	}
}

func TestOptionsWithoutUnit(t *testing.T) { virtual(t, testOptionsWithoutUnit) }

func testOptionsWithoutUnit(t *bubble) {
	var log nodeLog
	n := startNode(t, "solo", nil, func(c *Config) { c.Logger = log.logger() })
	load := func(context.Context, string) (int, error) { return 1, nil }
	for name, d := range map[string]time.Duration{"bare": 3600, "right": time.Minute} {
		o := Options[int]{TTL: d, KeepDeleted: d, LoadTimeout: d, NegativeTTL: d, Fresh: d, Load: load}
		if _, err := NewCache(n, name, o); err != nil {
			t.Fatal(err)
		}
	}
	for _, setting := range []string{"TTL", "KeepDeleted", "LoadTimeout", "NegativeTTL", "Fresh"} {
		if log.count("WARN", "Options."+setting+" ", "nanoseconds=3600", "cache=bare") != 1 {
			t.Errorf("no warning for %s in:\n%s", setting, &log)
		}
	}
	if log.count("cache=right") != 0 {
		t.Errorf("a warning for a minute:\n%s", &log)
	}
}

func TestConfigAndCallsWithoutUnit(t *testing.T) { virtual(t, testConfigAndCallsWithoutUnit) }

func testConfigAndCallsWithoutUnit(t *bubble) {
	var log nodeLog
	n := startNode(t, "solo", nil, func(c *Config) { c.Logger, c.NearTTL, c.JoinWait = log.logger(), 5, 2 })
	c := openBytes(t, n, "c")
	for range 2 {
		if err := c.Set(t.Context(), "k", nil, TTL(3600)); err != nil {
			t.Fatal(err)
		}
	}
	for _, setting := range []string{"Config.NearTTL", "Config.JoinWait", "the TTL of a call"} {
		if log.count("WARN", setting, "nanoseconds") != 1 {
			t.Errorf("want one warning for %s in:\n%s", setting, &log)
		}
	}
}
