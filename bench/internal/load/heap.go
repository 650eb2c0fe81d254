package load

import (
	"runtime"
	"runtime/metrics"
	"time"
)

// Garbage is what a process has allocated, and how many garbage collections it has finished.
type Garbage struct {
	Bytes       uint64 `json:"bytes"`
	Collections uint64 `json:"collections"`
}

// GarbageSoFar counts from the start of this process.
func GarbageSoFar() Garbage {
	return Garbage{Bytes: metric("/gc/heap/allocs:bytes"), Collections: metric("/gc/cycles/total:gc-cycles")}
}

func (g Garbage) since(before Garbage) Garbage {
	return Garbage{Bytes: g.Bytes - before.Bytes, Collections: g.Collections - before.Collections}
}

func metric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// Managed returns the bytes that count for GOMEMLIMIT.
func Managed() int64 {
	return int64(metric("/memory/classes/total:bytes") - metric("/memory/classes/heap/released:bytes"))
}

// AgeHeap makes garbage until a collection has ended. The process then has the resident memory of one that
// has run for long, and its calls do not pay for the first use of each page.
func AgeHeap() {
	const chunk = 1 << 20
	const page = 4096
	if metric("/gc/heap/goal:bytes") > 1<<40 {
		return // the collector is off
	}
	for before := GarbageSoFar(); GarbageSoFar().since(before).Collections == 0; {
		b := make([]byte, chunk)
		for i := 0; i < len(b); i += page {
			b[i] = 1
		}
		runtime.KeepAlive(b)
	}
}

// Collection is the price of a garbage collection.
type Collection struct {
	CPU time.Duration `json:"cpu"`
	// Every is how many bytes the process may allocate from one collection to the next.
	Every uint64 `json:"every"`
}

// Collect measures a garbage collection.
func Collect() Collection {
	before := CPU()
	runtime.GC()
	return Collection{CPU: CPU() - before, Every: metric("/gc/heap/goal:bytes") - metric("/gc/heap/live:bytes")}
}

// Due returns how many collections the garbage causes in the long run.
func (c Collection) Due(g Garbage) float64 { return float64(g.Bytes) / float64(c.Every) }

// Unpaid returns the processor time of the collections that the garbage causes, less that of the
// collections that have run. It is negative if more have run than were due.
func (c Collection) Unpaid(g Garbage) time.Duration {
	return time.Duration((c.Due(g) - float64(g.Collections)) * float64(c.CPU))
}
