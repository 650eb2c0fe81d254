//go:build !linux

package load

import "time"

// Alarm uses Go's timers, which may fire up to a millisecond late.
type Alarm struct{}

// NewAlarm returns an alarm, which the caller must close.
func NewAlarm() (*Alarm, error) { return &Alarm{}, nil }

// SleepUntil returns at that time, or at once if it has passed.
func (*Alarm) SleepUntil(t time.Time) error {
	time.Sleep(time.Until(t))
	return nil
}

// Close does nothing.
func (*Alarm) Close() {}
