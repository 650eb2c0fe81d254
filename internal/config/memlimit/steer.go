package memlimit

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/timing"
)

const (
	// A collection frees at least this part of the live heap, and minRoom bytes. Otherwise the collector would run all the time.
	roomShare = 8
	minRoom   = 32 << 20
	// tightShare takes the place of roomShare near the container's limit, where the other choice is to be killed.
	tightShare = 32
	// Go's runtime starts to collect early, so that the heap stays within this many percent of what the limit leaves it.
	heapPercent = 97
	// rereadEvery is how often the container's limit is read. An orchestrator changes it without a restart.
	rereadEvery = time.Second
)

// usable is the part of a container's limit that Go's runtime may take. The rest is for the code and the kernel's buffers.
func usable(container int64) int64 { return container / 10 * 9 }

// Steer keeps the process near the size of a full node with that budget, for as long as it runs. Only a program may call it,
// because it sets the memory limit of the whole process. So the cold entries are on the heap, where the limit counts them.
//
// A fixed limit would make the collector run without a pause while buffers are full. So the limit follows
// the live heap after each collection.
func Steer(budget int64) {
	c := newCollector(budget, OfContainer())
	c.afterCollection()
	go func() { // ends with the process
		// There is no node yet. A beat of its own has the same moments, because both follow the wall clock.
		for range timing.NewBeat(rereadEvery, time.Now).NewTicker(rereadEvery).C {
			c.setContainer(OfContainer())
		}
	}()
}

// steering is what the limit depends on, besides the heap.
type steering struct{ budget, container int64 }

// collector has the settings of the garbage collector.
type collector struct {
	mu sync.Mutex // guards all below
	steering
	memoryLimit, gcPercent int64 // as they were last set
}

func newCollector(budget int64, container Container) *collector {
	return &collector{steering: steering{budget, int64(container)}, memoryLimit: none, gcPercent: 100}
}

// afterCollection adjusts the settings, and has the next collection call it again.
func (c *collector) afterCollection() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.adjust()
	runtime.AddCleanup(new([64]byte), (*collector).afterCollection, c) // a smaller object may share its place with a live one
}

// setContainer follows a new limit at once, because the next collection may come too late for a lower one.
func (c *collector) setContainer(container Container) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.container != int64(container) {
		c.container = int64(container)
		c.adjust()
	}
}

// adjust changes the settings. A change stops all goroutines for a moment. The caller holds mu.
func (c *collector) adjust() {
	live, other := inUse()
	if wanted := c.limit(live, other); wanted>>20 != c.memoryLimit>>20 {
		debug.SetMemoryLimit(wanted)
		c.memoryLimit = wanted
	}
	if wanted := percent(live); wanted != c.gcPercent {
		debug.SetGCPercent(int(wanted))
		c.gcPercent = wanted
	}
}

// percent returns the GOGC that lets a small heap grow by about minRoom. Go counts a smaller heap as 4 MiB.
func percent(live int64) int64 { return 100 * max(minRoom/max(live, 4<<20), 1) }

// limit returns the memory limit for a process with that live heap, and that much other memory which no collection frees.
func (s steering) limit(live, other int64) int64 {
	withRoom := func(room int64) int64 { return other + (live+room)*100/heapPercent }
	wanted := max(full(s.budget), withRoom(max(live/roomShare, minRoom)))
	least := withRoom(max(live/tightShare, minRoom/8))
	return max(min(wanted, usable(s.container)), least)
}

// inUse returns the live heap at the last collection, and what the runtime holds for stacks, tables and gaps between objects.
func inUse() (live, other int64) {
	m := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(m)
	at := func(i int) int64 { return int64(m[i].Value.Uint64()) }
	return at(0), at(1) - at(2) - at(3) - at(4)
}
