package load

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// clock ticks through the network poller, as a request arrives. Go's own timers fire up to a
// millisecond late in an idle process, which would hide the latency of the calls.
type clock struct {
	timer *os.File
	ticks [8]byte
}

func newClock(interval time.Duration) (*clock, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("load: creating a timer: %w", err)
	}
	c := &clock{timer: os.NewFile(uintptr(fd), "timer")}
	every := unix.NsecToTimespec(int64(interval))
	if err := unix.TimerfdSettime(fd, 0, &unix.ItimerSpec{Interval: every, Value: every}, nil); err != nil {
		c.stop()
		return nil, fmt.Errorf("load: setting a timer: %w", err)
	}
	return c, nil
}

func (c *clock) wait() error {
	_, err := c.timer.Read(c.ticks[:])
	return err
}

func (c *clock) stop() { _ = c.timer.Close() }
