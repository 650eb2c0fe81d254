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
	// The memory limit leaves room for garbage of 1/roomShare of the live heap, and of at least minRoom bytes. With less,
	// the garbage collector would run all the time.
	roomShare = 8
	minRoom   = 32 << 20
	// tightShare replaces roomShare near the container's limit: the heap gets only 1/tightShare of room for garbage,
	// because frequent collections are better than being killed.
	tightShare = 32
	// heapPercent is the percentage of the heap's allowance under the memory limit at which Go's runtime aims to collect.
	heapPercent = 97
	// rereadEvery is how often the container's limit is read. An orchestrator changes it without a restart.
	rereadEvery = time.Second
)

// usable is the part of a container's limit that Go's runtime may take. The rest is for the code and the kernel's buffers.
func usable(container int64) int64 { return container / 10 * 9 }

// Steer tunes the garbage collector for the rest of the process, to keep it near the size that a full cache with this
// budget needs. It sets the memory limit of the whole process, so only a main program may call it. With such a limit the
// cache keeps its cold entries on the heap, where the limit counts them.
//
// A fixed limit would make the collector run continuously while buffers are full. So the limit follows the live heap
// after each collection.
func Steer(budget int64) {
	c := newCollector(budget, OfContainer())
	c.afterCollection()
	go func() { // ends with the process
		// The node's ticker does not exist yet. This one fires at the same moments, because both align to the wall clock.
		for range timing.NewBeat(rereadEvery, time.Now).NewTicker(rereadEvery).C {
			c.setContainer(OfContainer())
		}
	}()
}

// steering holds the cache's budget and the container's limit in bytes. With the live heap, they determine the memory limit.
type steering struct{ budget, container int64 }

// collector has the settings of the garbage collector.
type collector struct {
	mu sync.Mutex // guards all below
	steering
	memoryLimit, gcPercent int64 // the values last given to debug.SetMemoryLimit and debug.SetGCPercent
}

func newCollector(budget int64, container Container) *collector {
	return &collector{steering: steering{budget, int64(container)}, memoryLimit: none, gcPercent: 100}
}

// afterCollection adjusts the settings, and has the next collection call it again.
func (c *collector) afterCollection() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.adjust()
	// The object has 64 bytes, because a tiny one may share its allocation with a live object and never be freed.
	runtime.AddCleanup(new([64]byte), (*collector).afterCollection, c)
}

// setContainer applies a changed container limit at once, because for a lower limit the next collection may come too late.
func (c *collector) setContainer(container Container) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.container != int64(container) {
		c.container = int64(container)
		c.adjust()
	}
}

// adjust updates the memory limit and GOGC for the current live heap. It skips needless updates, because each one stops
// the world briefly. The caller holds mu.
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
