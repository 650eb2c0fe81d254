// Package budget limits the memory that all connections of a server hold together.
package budget

import (
	"sync"
	"sync/atomic"
)

// Free is how many bytes each connection may hold without drawing on the shared pool. So small commands always work,
// whatever other connections do.
const Free = 32 << 10

// Pool is the memory budget that all connections of a server share.
type Pool struct {
	Limit int64
	used  atomic.Int64
}

// Used returns the bytes that all connections hold together, not counting the first Free bytes of each.
func (p *Pool) Used() int64 { return p.used.Load() }

// allows reports whether one account may hold held bytes, if that brings the pool's total to used.
func (p *Pool) allows(used, held int64) bool {
	small := held <= p.Limit/256
	return held <= p.Limit/2 && used <= p.Limit && (small || used <= p.Limit-p.Limit/4)
}

// Account tracks the memory of one connection, which gets at most half of the pool. The last quarter of the
// pool is only for small accounts, so a few clients that do not read cannot make the others fail.
type Account struct {
	Pool *Pool

	mu   sync.Mutex // guards held
	held int64
}

// Take reserves n bytes, and reports whether there was room.
func (a *Account) Take(n int) bool { return a.add(int64(n), false) }

// Force reserves n bytes that are in use already, even if there is no room.
func (a *Account) Force(n int) { a.add(int64(n), true) }

// Held returns the bytes that are reserved now.
func (a *Account) Held() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.held
}

// Give releases n bytes that Take or Force has reserved.
func (a *Account) Give(n int) {
	if n != 0 {
		a.add(-int64(n), true)
	}
}

func (a *Account) add(n int64, force bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if more := max(a.held+n, Free) - max(a.held, Free); more != 0 {
		if used := a.Pool.used.Add(more); !force && !a.Pool.allows(used, a.held+n) {
			a.Pool.used.Add(-more)
			return false
		}
	}
	a.held += n
	return true
}
