package session

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
)

func TestCanceledCallIsNoWarning(t *testing.T) {
	var log bytes.Buffer
	c := alone(t, Options{Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := c.Set(ctx, CachedSession{Token: "t"}); err != nil {
		t.Errorf("Set: %v", err)
	}
	if _, err := c.Get(ctx, "unknown"); !errors.Is(err, ErrNotFound) {
		t.Errorf("Get: %v", err)
	}
	if got := log.String(); strings.Contains(got, "WARN") || strings.Count(got, "DEBUG") != 1 { // the Set goes on
		t.Errorf("logged %s", got)
	}
}

func TestClusterRefusesValuesUnknownToJSON(t *testing.T) {
	c := alone(t, Options{})
	farFuture := CachedSession{Token: "t", Expires: time.Now().AddDate(1e6, 0, 0)}
	err := c.Set(context.Background(), farFuture)
	if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "expires cannot be written") {
		t.Errorf("Set of a year with 7 digits: error %v", err)
	}
}

func TestClusterTimeToLive(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	clock := func() time.Time { return now }
	for _, c := range []struct {
		name    string
		ttl     time.Duration
		expires time.Time
		want    time.Duration
		kept    bool
	}{
		{"default", 0, time.Time{}, 24 * time.Hour, true},
		{"ends later", 0, now.AddDate(1, 0, 0), 24 * time.Hour, true},
		{"ends earlier", 0, now.Add(time.Hour), time.Hour, true},
		{"own", time.Minute, now.Add(time.Hour), time.Minute, true},
		{"none", -1, time.Time{}, 0, true},
		{"none but ends", -1, now.Add(48 * time.Hour), 48 * time.Hour, true},
		{"has ended", 0, now.Add(-time.Second), 0, false},
		{"own but has ended", time.Minute, now.Add(-time.Second), 0, false},
		{"none but has ended", -1, now.Add(-time.Second), 0, false},
		{"ends now", 0, now, 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			cl := alone(t, Options{TTL: c.ttl, Now: clock})
			mustSet(t, cl, CachedSession{Token: "t"})
			mustSet(t, cl, CachedSession{Token: "t", Expires: c.expires})
			item, err := cl.c.Read(t.Context(), "t")
			late := time.Until(item.Expires) - c.want
			if (err == nil) != c.kept || item.Expires.IsZero() != (c.want == 0) || c.want != 0 && (late > time.Second || late < -20*time.Second) {
				t.Errorf("ends at %v, error %v", item.Expires, err)
			}
		})
	}
}

func TestClusterLookupNamesTheSource(t *testing.T) {
	c := alone(t, Options{})
	mustSet(t, c, CachedSession{Token: "t"})
	if s, from, err := c.Lookup(context.Background(), "t"); err != nil || from != "owned" || s.Token != "t" {
		t.Errorf("%+v from %q, error %v", s, from, err)
	}
	if _, from, err := c.Lookup(context.Background(), "u"); !errors.Is(err, ErrNotFound) || from != "" {
		t.Errorf("from %q, error %v", from, err)
	}
}

// An entry that another program wrote into the cache is never returned as a session.
func TestClusterForeignEntries(t *testing.T) {
	nodes := startNodes(t, 1)
	c := open(t, nodes, Options{Logger: slog.New(slog.DiscardHandler)})[0]
	raw, err := cluster.NewCache(nodes[0], DefaultName, cluster.Options[[]byte]{})
	if err != nil {
		t.Fatal(err)
	}
	for token, entry := range map[string]string{"a": "raw bytes", "b": `{"token":"a"}`, "c": `null`, "d": ""} {
		mustSet(t, c, CachedSession{Token: token})
		mustFind(t, c, token) // its parsed form must not come back either
		if err := raw.Set(t.Context(), token, []byte(entry)); err != nil {
			t.Fatal(err)
		}
		before := raw.Stats().Undecodable
		mustMiss(t, c, token)
		if _, _, err := c.Lookup(context.Background(), token); err == nil || errors.Is(err, ErrNotFound) {
			t.Errorf("%s: error %v", token, err)
		}
		if counted := raw.Stats().Undecodable - before; counted != 2 {
			t.Errorf("%s: %d of 2 reads were counted as undecodable", token, counted)
		}
	}
}

func TestDefaults(t *testing.T) {
	c := open(t, startNodes(t, 1), Options{})[0]
	if c.c.Name() != "vendure-session-cache" || c.ttl != 24*time.Hour || time.Since(c.now()).Abs() > 20*time.Second || c.log == nil {
		t.Errorf("%+v", c)
	}
}

func TestHitIsNotParsedAgain(t *testing.T) {
	c := alone(t, Options{})
	mustSet(t, c, CachedSession{Token: "t"})
	if first, second := mustFind(t, c, "t"), mustFind(t, c, "t"); first.from.read != second.from.read {
		t.Error("the session was parsed twice")
	}
}
