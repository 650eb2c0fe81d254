package load

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Alarm wakes one goroutine through the network poller, as a request does. Go's own timers fire up to a
// millisecond late in an idle process, which would hide the latency of the calls.
type Alarm struct {
	fd    int
	timer *os.File
	fired [8]byte
}

// NewAlarm returns an alarm, which the caller must close.
func NewAlarm() (*Alarm, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("load: creating a timer: %w", err)
	}
	return &Alarm{fd: fd, timer: os.NewFile(uintptr(fd), "timer")}, nil
}

// SleepUntil returns at that time, or at once if it has passed.
func (a *Alarm) SleepUntil(t time.Time) error {
	left := time.Until(t)
	if left <= 0 {
		return nil
	}
	if err := unix.TimerfdSettime(a.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(left))}, nil); err != nil {
		return fmt.Errorf("load: setting a timer: %w", err)
	}
	_, err := a.timer.Read(a.fired[:])
	return err
}

// Close must not be called during SleepUntil.
func (a *Alarm) Close() { _ = a.timer.Close() }
