package simnet

import "sync/atomic"

// Stall simulates a paused process, by blocking a node's timer-driven goroutines in Wait. The node's other goroutines keep
// running, but have no network if the Process is frozen too.
type Stall struct {
	open atomic.Pointer[chan struct{}] // closed by Resume; nil while the node is not paused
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
