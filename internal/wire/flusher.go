package wire

import (
	"runtime"
	"sync"
	"time"
)

// runtime.Gosched puts the flusher behind the application's goroutines, and each busy one keeps the CPU for a time slice.
// So after a yield that took slowYield, the flusher skips the yield for roundsWithoutYield rounds. It counts rounds rather
// than time, so that a node with much traffic soon batches its writes again.
const (
	slowYield          = 10 * time.Millisecond // Go's time slice
	roundsWithoutYield = 32
)

// Flusher writes the frames of all connections of a node, in rounds. Before each round it lets
// the other goroutines run, so that their frames leave with the same system calls.
//
// It never waits for a socket: what a socket does not take at once is left to the writer of that
// connection. So a peer that does not read delays no other.
type Flusher struct {
	run   func() // the method value f.rounds, made once so that starting the goroutine allocates nothing
	yield func() // runtime.Gosched, except in a test

	blocks sync.Pool // of *[chunkSize]byte, for the queues of all connections

	skipYields int // how many more rounds start without a yield; only the flushing goroutine uses it

	mu      sync.Mutex // guards what follows; no other lock is taken with it
	listed  []*Conn    // to flush in the next round; each appears once, because it has handed over its right to write
	spare   []*Conn    // the previous round's slice, kept for reuse
	running bool
}

// NewFlusher returns a Flusher for Config. It has a goroutine only while frames wait.
func NewFlusher() *Flusher {
	f := &Flusher{yield: runtime.Gosched}
	f.run = f.rounds
	f.blocks.New = func() any { return new([chunkSize]byte) }
	return f
}

// add schedules a connection for the next round of writes. The caller hands over its exclusive right to write to the socket.
func (f *Flusher) add(c *Conn) {
	f.mu.Lock()
	f.listed = append(f.listed, c)
	wasRunning := f.running
	f.running = true
	f.mu.Unlock()
	if !wasRunning {
		go f.run() // ends when no connection has frames to write
	}
}

func (f *Flusher) idle() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !f.running
}

func (f *Flusher) rounds() {
	for more := true; more; {
		f.letOthersRun()
		round := f.take()
		for _, c := range round {
			c.flush()
		}
		more = f.finish(round)
	}
}

func (f *Flusher) letOthersRun() {
	if f.skipYields > 0 {
		f.skipYields--
		return
	}
	begin := time.Now()
	f.yield()
	if time.Since(begin) >= slowYield {
		f.skipYields = roundsWithoutYield
	}
}

// take removes and returns the connections that are waiting to be flushed.
func (f *Flusher) take() []*Conn {
	f.mu.Lock()
	defer f.mu.Unlock()
	round := f.listed
	f.listed, f.spare = f.spare, nil
	return round
}

// finish ends a round, and reports whether another one must follow.
func (f *Flusher) finish(round []*Conn) bool {
	clear(round)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.spare = round[:0]
	f.running = len(f.listed) > 0
	return f.running
}
