// Package memlimit knows how much memory the process may use, and whether a budget fits into that.
// For the programs, it also steers the garbage collector.
package memlimit

import (
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/metrics"
	"strconv"
	"strings"
)

// none is the limit if there is none. The runtime writes it so too.
const none = math.MaxInt64

// overhead is what a full node needs for each byte of its budget, before the garbage collector's share.
const overhead = 1.25

// full returns what a full node with that budget needs.
func full(budget int64) int64 { return int64(overhead * float64(min(budget, none/2))) }

// A process without a memory limit keeps its cold entries outside the heap. It takes most while it fills up fast, because
// Go returns the heap late. These are the parts of the budget that are then live on the heap, and outside it.
// With the default GOGC they come to twice the budget, as the manual advises.
const peakHeap, peakMapped = 0.6, 0.8

// Container is the memory limit of a container, in bytes. It can change while the process runs.
type Container int64

// OfContainer returns the limit that holds now.
func OfContainer() Container { return Container(ofCgroups(os.DirFS("/"))) }

// Check returns an error if a full budget does not fit, however the garbage collector is set.
func (c Container) Check(budget int64) error {
	if c != none && full(budget) > usable(int64(c)) {
		return fmt.Errorf("the container's limit is %d MiB, so the process may be killed when the cache fills: lower Memory to half of that or less", c>>20)
	}
	return nil
}

// Limits bound the memory of a process.
type Limits struct {
	soft      int64   // GOMEMLIMIT, in bytes
	container int64   // in bytes; beyond it the system kills the process
	growth    float64 // by which factor the heap grows between collections: 2 for a GOGC of 100
}

// OfProcess returns the limits that hold now.
func OfProcess() Limits {
	gc := []metrics.Sample{{Name: "/gc/gomemlimit:bytes"}, {Name: "/gc/gogc:percent"}}
	metrics.Read(gc)
	return Limits{
		soft: int64(gc[0].Value.Uint64()), container: int64(OfContainer()),
		growth: 1 + float64(gc[1].Value.Uint64())/100, // "off" is the highest number
	}
}

// Check returns an error if the process will not get along with its limits once the budget is full.
func (l Limits) Check(budget int64) error {
	if err := Container(l.container).Check(budget); err != nil {
		return err
	}
	live := float64(full(budget))
	peak := min(live*l.growth, float64(l.soft))
	if l.soft == none {
		peak = min(peak, float64(budget)*(peakHeap*l.growth+peakMapped))
	}
	switch {
	case l.soft != none && live > float64(l.soft):
		return fmt.Errorf("GOMEMLIMIT is %d MiB, so the garbage collector will run all the time when the cache fills: lower Memory, or raise GOMEMLIMIT to 1.5 times Memory", l.soft>>20)
	case l.container != none && peak > float64(l.container):
		return fmt.Errorf("the container's limit is %d MiB, and the heap may outgrow it when the cache fills: set GOMEMLIMIT to %d MiB, or lower Memory", l.container>>20, l.container>>20*7/8)
	}
	return nil
}

// ofCgroups returns the lowest limit of the process's control group and of the groups above it. Inside a
// container the top is often the container's own group, and the folders of the path do not exist.
func ofCgroups(root fs.FS) int64 {
	lowest := int64(none)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // only Linux has it
	for line := range strings.Lines(string(groups)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		mount, file := "sys/fs/cgroup", "memory.max"
		if strings.Contains(","+controllers+",", ",memory,") { // version 1
			mount, file = path.Join(mount, controllers), "memory.limit_in_bytes"
		} else if controllers != "" {
			continue
		}
		for dir := path.Clean("/" + group); ; dir = path.Dir(dir) {
			text, _ := fs.ReadFile(root, path.Join(mount, dir, file))
			// No limit is "max", or in version 1 nearly the highest number.
			if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && n < none/2 {
				lowest = min(lowest, n)
			}
			if dir == "/" {
				break
			}
		}
	}
	return lowest
}
