//go:build !linux

package load

import "time"

type clock struct{ interval time.Duration }

func newClock(interval time.Duration) (*clock, error) { return &clock{interval}, nil }

func (c *clock) wait() error {
	time.Sleep(c.interval)
	return nil
}

func (c *clock) stop() {}
