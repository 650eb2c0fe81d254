package node_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// A firewall that rejects connections looks like a crash. So a node that it has cost the quorum does not wait for the
// members behind it. If a joiner brings the quorum back first, the node drops its entries. No other drop is excused here.

// dropWatcher is the log of a node. It passes the records on.
type dropWatcher struct {
	slog.Handler
	s *faultSim
}

// watchDrops returns a logger that notes such a drop as a loss. next may be nil.
func (s *faultSim) watchDrops(next *slog.Logger) *slog.Logger {
	if next == nil {
		return slog.New(dropWatcher{slog.DiscardHandler, s})
	}
	return slog.New(dropWatcher{next.Handler(), s})
}

func (w dropWatcher) Enabled(ctx context.Context, level slog.Level) bool {
	return level == slog.LevelWarn || w.Handler.Enabled(ctx, level)
}

func (w dropWatcher) WithAttrs(attrs []slog.Attr) slog.Handler {
	return dropWatcher{w.Handler.WithAttrs(attrs), w.s}
}

func (w dropWatcher) Handle(ctx context.Context, r slog.Record) error {
	s := w.s
	if strings.Contains(r.Message, "pause or partition of this process are dropped") && s.plan.fence > 0 && s.rejectsNow() {
		s.kept.mayLose(harness.Span{From: s.log.Now(), To: s.log.Now()})
	}
	return w.Handler.Handle(ctx, r)
}

// rejectsNow reports whether a firewall rejects connections, or has only just stopped.
func (s *faultSim) rejectsNow() bool {
	now := s.log.Now() - s.faultsFrom
	return slices.ContainsFunc(s.plan.faults, func(k fault) bool {
		cuts := k.kind == faultSplit || k.kind == faultFlap
		return cuts && k.cut == sim.Refuse && k.at <= now && now < k.at+k.lasts+countsAsCrash
	})
}
