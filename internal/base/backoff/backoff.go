// Package backoff computes the exponential backoff of a retry loop.
package backoff

import "time"

// Pause doubles with each use, up to a limit. One goroutine at a time may use it.
type Pause struct{ first, longest, next time.Duration }

// New returns a pause that grows from first to longest.
func New(first, longest time.Duration) Pause { return Pause{first, longest, first} }

// Next returns how long to pause now.
func (p *Pause) Next() time.Duration {
	now := p.next
	p.next = min(2*now, p.longest)
	return now
}

// Shorten makes the next pause last d at most. Later ones grow from there.
func (p *Pause) Shorten(d time.Duration) { p.next = min(p.next, d) }

// Reset makes the next pause the first again.
func (p *Pause) Reset() { p.next = p.first }
