package simnet

import "sync"

// Stall stops the goroutines with which a node acts by itself. Its other goroutines go on, but a
// frozen process has no network.
type Stall struct {
	mu   sync.Mutex    // guards open
	open chan struct{} // closed by Resume; nil: not stopped
}

// Wait blocks between Stop and Resume.
func (x *Stall) Wait() {
	x.mu.Lock()
	open := x.open
	x.mu.Unlock()
	if open != nil {
		<-open
	}
}

// Stop makes Wait block.
func (x *Stall) Stop() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.open == nil {
		x.open = make(chan struct{})
	}
}

// Resume lets the goroutines go on.
func (x *Stall) Resume() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.open != nil {
		close(x.open)
		x.open = nil
	}
}
