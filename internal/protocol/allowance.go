package protocol

import "sync/atomic"

// Allowance is a quota of items or bytes that all slots of a node share. A nil Allowance has no
// bound. It is safe for concurrent use.
type Allowance struct {
	most  int64
	used  atomic.Int64
	extra atomic.Int64 // counts against the bound, but is no part of Used
}

// NewAllowance returns an Allowance with that bound.
func NewAllowance(most int64) *Allowance { return &Allowance{most: most} }

// Used returns how much is in use.
func (a *Allowance) Used() int64 {
	if a == nil {
		return 0
	}
	return a.used.Load()
}

// full reports whether the bound is reached. Calls that ask at the same moment may go
// beyond it together.
func (a *Allowance) full() bool { return a != nil && a.load() >= a.most }

// load returns all that counts against the bound.
func (a *Allowance) load() int64 { return a.used.Load() + a.extra.Load() }

// chargeExtra adds n, which may be negative, to the load alone.
func (a *Allowance) chargeExtra(n int) {
	if a != nil && n != 0 {
		a.extra.Add(int64(n))
	}
}

// charge takes n, even beyond the bound.
func (a *Allowance) charge(n int) { a.release(-n) }

// release gives n back.
func (a *Allowance) release(n int) {
	if a != nil {
		a.used.Add(-int64(n))
	}
}
