// Package quietlog limits the log lines of each kind, and counts those that it leaves out.
// Without it, a peer that sends nonsense could fill the disk. Debug lines are not limited.
package quietlog

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"
)

// Every is the time after which lines of a kind are logged again.
const Every = 10 * time.Second

const maxKinds = 1024 // further ones count as one kind

// New returns a logger that passes on the first lines of each kind in Every.
func New(to *slog.Logger, lines int, kindOf func(slog.Record) string) *slog.Logger {
	return newLogger(to, &limits{every: Every, lines: lines, kindOf: kindOf})
}

// Hourly returns a logger that passes on each message once an hour.
func Hourly(to *slog.Logger) *slog.Logger {
	return newLogger(to, &limits{every: time.Hour, lines: 1, kindOf: Message})
}

func newLogger(to *slog.Logger, l *limits) *slog.Logger {
	l.kinds = make(map[string]*kind)
	return slog.New(handler{to.Handler(), l})
}

// Message is the kind of a line if it does not matter which peer the line is about.
func Message(r slog.Record) string { return r.Message }

// Peer is the kind of a line if its first attribute names a peer. So lines about one peer do
// not hide those about another.
func Peer(r slog.Record) string {
	kind := r.Message
	r.Attrs(func(a slog.Attr) bool {
		kind += "\x00" + a.Value.String()
		return false
	})
	return kind
}

type handler struct {
	slog.Handler
	*limits // shared by all handlers that were made from this one
}

// Handle implements slog.Handler.
func (h handler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level > slog.LevelDebug {
		skipped, ok := h.admit(h.kindOf(r), r.Time)
		if !ok {
			return nil
		}
		if skipped > 0 {
			r = r.Clone()
			r.AddAttrs(slog.Int("similar lines left out", skipped))
		}
	}
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attrs), h.limits}
}

// WithGroup implements slog.Handler.
func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.limits}
}

type limits struct {
	every  time.Duration
	lines  int
	kindOf func(slog.Record) string

	mu     sync.Mutex // guards all below
	kinds  map[string]*kind
	forgot time.Time // when admit last dropped the old kinds
}

type kind struct {
	since            time.Time
	written, skipped int
}

// admit reports whether a line may be logged, and how many were left out before it.
func (l *limits) admit(name string, now time.Time) (skipped int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.kinds[name] == nil && len(l.kinds) >= maxKinds {
		if now.Sub(l.forgot) >= l.every {
			l.forgot = now
			maps.DeleteFunc(l.kinds, func(_ string, k *kind) bool { return now.Sub(k.since) >= l.every })
		}
		if len(l.kinds) >= maxKinds {
			name = ""
		}
	}
	k := l.kinds[name]
	if k == nil {
		k = &kind{since: now}
		l.kinds[name] = k
	}
	if now.Sub(k.since) >= l.every {
		skipped = k.skipped
		*k = kind{since: now}
	}
	if k.written == l.lines {
		k.skipped++
		return 0, false
	}
	k.written++
	return skipped, true
}
