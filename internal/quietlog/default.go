package quietlog

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
)

// FollowDefault returns a logger that may be kept across a call of slog.SetDefault. After that call, slog's built-in
// logger would pass all its lines to the new default at the level Info. Other loggers are returned as they are.
//
// Never give the result to the application: as the default logger, it would call itself.
func FollowDefault(log *slog.Logger) *slog.Logger {
	if !isBuiltIn(log.Handler()) {
		return log
	}
	return slog.New(lateHandler(func() slog.Handler {
		if current := slog.Default().Handler(); !isBuiltIn(current) {
			return current
		}
		return log.Handler()
	}))
}

func isBuiltIn(h slog.Handler) bool { return reflect.TypeOf(h).String() == "*slog.defaultHandler" }

// lateHandler is a slog.Handler that looks up the real handler for each record, so that it follows slog.SetDefault.
type lateHandler func() slog.Handler

func (h lateHandler) Enabled(ctx context.Context, l slog.Level) bool  { return h().Enabled(ctx, l) }
func (h lateHandler) Handle(ctx context.Context, r slog.Record) error { return h().Handle(ctx, r) }

func (h lateHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return lateHandler(func() slog.Handler { return h().WithAttrs(slices.Clone(attrs)) })
}

func (h lateHandler) WithGroup(name string) slog.Handler {
	return lateHandler(func() slog.Handler { return h().WithGroup(name) })
}
