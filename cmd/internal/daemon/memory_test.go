//go:build long

package daemon

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/peercache/peercache/tests/tools/slow"
)

// An idle node takes at most 14 MB beside its code, with two processors. The test compares processes with a node to one
// that only asks for the status of another.
func TestProcessMemory(t *testing.T) {
	slow.Programs(t)
	t.Setenv("GOGC", "100") // the limit is for the default, and make test sets another
	// The runtime takes memory for each processor that a process has used, which is not the node's.
	t.Setenv("GOMAXPROCS", "2")
	const limit = 14_000_000
	var nodes []*program
	for range 3 {
		args := slices.Clone(freePorts)
		if len(nodes) > 0 {
			args = append(args, "-join", nodes[0].line.Gossip)
		}
		nodes = append(nodes, startProgram(t, args...).accepts(t))
	}
	without := startProgram(t, "status", "-watch", "-http", nodes[0].line.HTTP)
	if _, err := without.stdout.Read(make([]byte, 1)); err != nil { // it has an answer
		t.Fatal(err)
	}
	for _, p := range nodes {
		more := resident(t, p) - resident(t, without)
		t.Logf("a node takes %.1f MB", float64(more)/1e6)
		if more > limit {
			t.Errorf("a node takes %d bytes, want at most %d", more, limit)
		}
	}
}

// resident returns how many bytes of memory a process has, without the pages of its program file. Processes
// share those, and the kernel decides how many it maps.
func resident(t *testing.T, p *program) int {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.cmd.Process.Pid))
	if err != nil {
		t.Skip("only Linux tells this:", err)
	}
	var size, pages, shared int
	if _, err := fmt.Sscan(string(b), &size, &pages, &shared); err != nil {
		t.Fatal(err)
	}
	return (pages - shared) * os.Getpagesize()
}
