package timing

import (
	"log/slog"
	"time"
)

// LacksUnit reports whether a duration looks like a number of seconds or milliseconds that was written without a unit,
// and so counts as nanoseconds. That is so for anything below a millisecond. Up to a second, it is also so for a
// multiple of 3600 that is no whole number of milliseconds, such as 2592000 for 30 days.
func LacksUnit(d time.Duration) bool {
	return d > 0 && (d < time.Millisecond || d < time.Second && d%3600 == 0 && d%time.Millisecond != 0)
}

// WarnOfUnit logs a warning if the duration of a setting seems to lack its unit. attrs are added to
// the line.
func WarnOfUnit(log *slog.Logger, setting string, d time.Duration, attrs ...any) {
	if LacksUnit(d) {
		log.Warn("cluster: "+setting+" is very short: a time.Duration counts nanoseconds, so multiply the number by a unit, like time.Second",
			append([]any{"duration", d, "nanoseconds", int64(d)}, attrs...)...)
	}
}
