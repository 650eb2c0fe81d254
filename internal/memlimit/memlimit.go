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
		soft: int64(gc[0].Value.Uint64()), container: ofCgroups(os.DirFS("/")),
		growth: 1 + float64(gc[1].Value.Uint64())/100, // "off" is the highest number
	}
}

// Check returns an error if the process will not get along with its limits once the budget is full.
func (l Limits) Check(budget int64) error {
	live := overhead * float64(budget)
	switch {
	case l.container != none && live > float64(usable(l.container)):
		return fmt.Errorf("the container's limit is %d MiB, so the process may be killed when the cache fills: lower Memory to half of that or less", l.container>>20)
	case l.soft != none && live > float64(l.soft):
		return fmt.Errorf("GOMEMLIMIT is %d MiB, so the garbage collector will run all the time when the cache fills: lower Memory, or raise GOMEMLIMIT to 1.75 times Memory", l.soft>>20)
	case l.container != none && min(live*l.growth, float64(l.soft)) > float64(l.container):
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
