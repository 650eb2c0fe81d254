//go:build long

package membership

import (
	"log"
	"log/slog"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestWarningsReachALaterDefaultLogger(t *testing.T) {
	defer log.SetOutput(log.Writer())
	defer log.SetFlags(log.Flags())
	defer slog.SetDefault(slog.Default())
	var before, after harness.NodeLog
	log.SetOutput(&before)
	config, err := cluster.ConfigFromEnv()
	if err != nil {
		t.Fatal(err)
	}
	n := harness.StartNode(t, "n1", nil, func(c *cluster.Config) { c.Logger = config.Logger })
	lacksUnit := cluster.Options[int]{TTL: 60}

	slog.SetDefault(config.Logger.With("app", "shop")) // must not make a loop
	harness.Open(t, n, "first", lacksUnit)
	slog.SetDefault(slog.New(slog.NewTextHandler(&after, &slog.HandlerOptions{Level: slog.LevelWarn})))
	harness.Open(t, n, "second", lacksUnit)
	if before.Count("WARN", "cache=first") != 1 || after.Count("level=WARN", "cache=second") != 1 {
		t.Errorf("the first log has\n%s\nand the second\n%s", &before, &after)
	}
}
