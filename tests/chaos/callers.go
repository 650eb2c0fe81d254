package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// busyPause lies between two calls of a worker.
const busyPause = 5 * time.Millisecond

// maxCallerNotes is how many mistakes are described. All are counted.
const maxCallerNotes = 10

// callers runs the workers of a workload, and counts their results.
type callers struct {
	quit    chan struct{} // closed by stop; nil without workers
	running sync.WaitGroup

	calling sync.RWMutex // guards nodes, and is held for reading during a call
	nodes   []*fleet.Node

	mu      sync.Mutex // guards the fields below
	seen    fleet.Results
	longest time.Duration
}

func (w *callers) use(nodes []*fleet.Node) {
	w.calling.Lock()
	defer w.calling.Unlock()
	w.nodes = slices.Clone(nodes)
}

// repeat starts a worker. It ends with stop, or when step returns false.
func (w *callers) repeat(step func() bool) {
	if w.quit == nil {
		w.quit = make(chan struct{})
	}
	quit := w.quit
	w.running.Go(func() {
		for step() {
			select {
			case <-time.After(busyPause):
			case <-quit:
				return
			}
		}
	})
}

func (w *callers) stop() {
	if w.quit != nil {
		close(w.quit)
		w.running.Wait()
		w.quit = nil
	}
}

// onAny calls a random node.
func (w *callers) onAny(call func(*fleet.Node) bool) bool {
	w.calling.RLock()
	defer w.calling.RUnlock()
	return call(w.nodes[rand.IntN(len(w.nodes))])
}

// note counts calls that took this long together, and reports whether they were right.
func (w *callers) note(n *fleet.Node, calls int, took time.Duration, err error) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.Calls += calls
	w.longest = max(w.longest, took/time.Duration(max(calls, 1)))
	switch {
	case err == nil:
		return true
	case errors.Is(err, errLost):
		w.seen.Lost++
	case errors.Is(err, errWrong):
		w.seen.Wrong++
	default:
		w.seen.Failed++
	}
	if len(w.seen.Notes) < maxCallerNotes {
		w.seen.Notes = append(w.seen.Notes, fmt.Sprintf("%s %s: %v", time.Now().Format(clockTime), n.Name, err))
	}
	return false
}

func (w *callers) results() (fleet.Results, time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.seen, w.longest
}
