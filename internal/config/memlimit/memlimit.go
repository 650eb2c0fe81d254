// Package memlimit knows how much memory the process may use, and whether a budget fits into that.
// For the programs in cmd, it also tunes the garbage collector.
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

// none means that there is no memory limit. Go's runtime uses the same value.
const none = math.MaxInt64

// overhead is how many bytes a node with a full cache needs for each byte of Config.Memory, not counting garbage.
const overhead = 1.25

// full returns the bytes that a node needs once its cache has filled the budget.
func full(budget int64) int64 { return int64(overhead * float64(min(budget, none/2))) }

// peakHeap and peakMapped are the fractions of the budget that are on the live heap and outside the heap when a process
// without GOMEMLIMIT is at its largest. Such a process keeps its cold entries outside the heap, and peaks while it fills
// quickly, because Go releases heap memory late. With the default GOGC the peak is twice the budget, as the manual says.
const peakHeap, peakMapped = 0.6, 0.8

// Container is the memory limit of a container, in bytes. It can change while the process runs.
type Container int64

// OfContainer returns the current memory limit of the process's cgroup, or math.MaxInt64 if it has none.
func OfContainer() Container { return Container(ofCgroups(os.DirFS("/"))) }

// Check returns an error if a cache that has filled its budget cannot fit into the container, whatever GOGC and GOMEMLIMIT are.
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
		growth: 1 + float64(gc[1].Value.Uint64())/100, // with GOGC=off the metric is the largest uint64
	}
}

// Check returns an error if a cache that has filled its budget would exceed GOMEMLIMIT or the container's limit.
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

// ofCgroups returns the lowest memory limit of the process's cgroup and its ancestors. It skips missing directories,
// because inside a container the mount's root is often the container's own cgroup.
func ofCgroups(root fs.FS) int64 {
	lowest := int64(none)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // only Linux has this file
	for line := range strings.Lines(string(groups)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		mount, file := "sys/fs/cgroup", "memory.max"
		if strings.Contains(","+controllers+",", ",memory,") { // cgroup v1
			mount, file = path.Join(mount, controllers), "memory.limit_in_bytes"
		} else if controllers != "" {
			continue
		}
		for dir := path.Clean("/" + group); ; dir = path.Dir(dir) {
			text, _ := fs.ReadFile(root, path.Join(mount, dir, file))
			// Without a limit, the file has "max", or in cgroup v1 nearly the largest int64.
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
