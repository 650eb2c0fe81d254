//go:build long

package recipes

import (
	"log"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/session"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestLocksAndSessionsWarnALaterDefaultLogger(t *testing.T) {
	defer log.SetOutput(log.Writer())
	defer log.SetFlags(log.Flags())
	defer slog.SetDefault(slog.Default())
	harness.InBubble(t, func(t *testing.T) {
		n := clustertest.Start(t, 1)[0]
		locker, err := lock.New(n, lock.Options{})
		must(t, err)
		sessions, err := session.New(n, session.Options{})
		must(t, err)
		var later harness.NodeLog
		slog.SetDefault(slog.New(slog.NewTextHandler(&later, &slog.HandlerOptions{Level: slog.LevelWarn})))

		must(t, errorOf(locker.Lock(t.Context(), "job")))
		must(t, harness.Open(t, n, "locks", cluster.Options[string]{NeverEvict: true}).Clear(t.Context()))
		synctest.Wait()
		must(t, n.Close())
		_, _ = sessions.Get(t.Context(), "ada") // logs its failure
		if later.Count("lock: ") != 1 || later.Count("session: ") != 1 {
			t.Errorf("the log has\n%s", &later)
		}
	})
}
