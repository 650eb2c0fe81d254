package simnet

import "sync/atomic"

// Stall stops the goroutines with which a node acts by itself. Its other goroutines go on, but a
// frozen process has no network.
type Stall struct {
	open atomic.Pointer[chan struct{}] // closed by Resume; nil: not stopped
}

// Wait blocks between Stop and Resume.
func (x *Stall) Wait() {
	if open := x.open.Load(); open != nil {
		<-*open
	}
}

// Stop makes Wait block.
func (x *Stall) Stop() {
	open := make(chan struct{})
	x.open.CompareAndSwap(nil, &open)
}

// Resume lets the goroutines go on.
func (x *Stall) Resume() {
	if open := x.open.Swap(nil); open != nil {
		close(*open)
	}
}
