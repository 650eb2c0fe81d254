package segments

import (
	"math"
	"os"
	"runtime/debug"
)

// block is the memory of a segment.
type block struct {
	bytes    []byte
	mapped   bool
	forLimit bool // it is on the heap because the process had a memory limit
}

// memory gets and counts the blocks of a log. The system limits the mappings of a process, and Go's runtime
// crashes if it cannot get one. So a log has a limit too.
type memory struct {
	mappings, maxMappings int
	mappedBytes           int64
}

// get maps a block if it can. But Go's memory limit does not count mapped memory, so a process with a limit
// would outgrow it. There the block is on the heap, as is one that would waste much of its pages.
func (m *memory) get(bytes int) block {
	fillsPages := inPages(bytes)-bytes <= bytes/2
	hasLimit := hasMemoryLimit()
	if fillsPages && m.mappings < m.maxMappings && !hasLimit {
		if mapped := mapBytes(bytes); mapped != nil {
			m.mappings++
			m.mappedBytes += int64(inPages(bytes))
			return block{bytes: mapped, mapped: true}
		}
	}
	return block{bytes: make([]byte, bytes), forLimit: hasLimit}
}

// free leaves a block of the heap to the collector. A mapping that the system does not take back still counts.
func (m *memory) free(b block) {
	if b.mapped && unmapBytes(b.bytes) {
		m.mappings--
		m.mappedBytes -= int64(inPages(len(b.bytes)))
	}
}

func inPages(bytes int) int {
	page := os.Getpagesize()
	return (bytes + page - 1) / page * page
}

func hasMemoryLimit() bool { return debug.SetMemoryLimit(-1) != math.MaxInt64 }
