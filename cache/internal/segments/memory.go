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
	forLimit bool // the block is on the Go heap because the process had a memory limit (GOMEMLIMIT)
}

// memory allocates and counts the blocks of a log. It limits the number of mmap regions, because the operating system
// limits them for each process, and Go's runtime crashes if it cannot get one.
type memory struct {
	mappings, maxMappings int
	mappedBytes           int64
}

// get allocates a block, with mmap if it can. It uses the Go heap if the process has a memory limit (GOMEMLIMIT), which
// does not count mapped memory, or if rounding the block up to whole pages would waste much.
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

// free unmaps a mapped block, and leaves a heap block to the garbage collector. If munmap fails, the block stays counted.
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
