package memlimit

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// A collection frees at least this part of the live heap, and minRoom bytes. Otherwise the collector would run all the time.
	roomShare = 8
	minRoom   = 32 << 20
	// tightShare takes the place of roomShare near the container's limit, where the other choice is to be killed.
	tightShare = 32
)

// usable is the part of a container's limit that Go's runtime may take. The rest is for the code and the kernel's buffers.
func usable(container int64) int64 { return container / 10 * 9 }

// Steer keeps the process near the size of a full node with that budget, for as long as it runs. Only a program may call it,
// because it sets the memory limit of the whole process.
//
// A fixed limit would make the collector run without a pause while buffers are full. So the limit follows
// the live heap after each collection.
func Steer(budget int64) {
	s := steering{budget: min(budget, none/2), container: OfProcess().container}
	s.adjust(settings{limit: none, percent: 100})
}

type steering struct{ budget, container int64 }

// settings are those of the collector: GOMEMLIMIT and GOGC.
type settings struct{ limit, percent int64 }

// adjust changes the settings, and has the next collection call it again. A change stops all goroutines for a moment.
func (s steering) adjust(present settings) {
	live, other := inUse()
	if wanted := s.limit(live, other); wanted>>20 != present.limit>>20 {
		debug.SetMemoryLimit(wanted)
		present.limit = wanted
	}
	if wanted := percent(live); wanted != present.percent {
		debug.SetGCPercent(int(wanted))
		present.percent = wanted
	}
	runtime.AddCleanup(new([64]byte), s.adjust, present) // a smaller object may share its place with a live one
}

// percent returns the GOGC that lets a small heap grow by about minRoom. Go counts a smaller heap as 4 MiB.
func percent(live int64) int64 { return 100 * max(minRoom/max(live, 4<<20), 1) }

// limit returns the memory limit for a process with that live heap, and that much other memory which no collection frees.
func (s steering) limit(live, other int64) int64 {
	needed := live + other
	wanted := max(int64(overhead*float64(s.budget)), needed+max(live/roomShare, minRoom))
	return max(min(wanted, usable(s.container)), needed+max(live/tightShare, minRoom/8))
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
