package protocol

import "sync/atomic"

// Allowance is a quota of items or bytes that all slots of a node share. A nil Allowance has no
// bound. It is safe for concurrent use.
type Allowance struct {
	most  int64
	used  atomic.Int64
	extra atomic.Int64 // counts against the bound, but is no part of Used
	large atomic.Int64 // the part of used that was charged in large amounts

	largest atomic.Int64 // charge so far; one call may go beyond the bound by that much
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

// largeCharge is the size from which a call counts as large.
const largeCharge = 16 << 10

// fullFor is full for a call with a value of that size. Small calls always have a quarter of the bound
// to themselves, beyond the bound if large ones have taken it all.
func (a *Allowance) fullFor(size int) bool { return a != nil && a.reaches(a.most, size) }

// fullForLoad is fullFor for the result of a loader. Those take only half, because they can wait, and a write would fail.
func (a *Allowance) fullForLoad(size int) bool {
	return a != nil && a.reaches(max(a.most/2-int64(size), a.most/8), size)
}

func (a *Allowance) reaches(bound int64, size int) bool {
	load := a.load()
	if load-a.most-a.largest.Load() >= bound/2 { // a call that is admitted as small may be charged as large
		return true
	}
	return load >= bound && (size >= largeCharge || load-a.large.Load() >= bound/4)
}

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
	if a == nil {
		return
	}
	a.used.Add(-int64(n))
	if max(n, -n) >= largeCharge {
		a.large.Add(-int64(n))
		a.largest.Store(max(a.largest.Load(), int64(-n)))
	}
}
