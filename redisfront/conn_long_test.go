//go:build long

package redisfront

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func TestClientThatWritesAllBeforeItReads(t *testing.T) {
	c := startOne(t, Options{ClientTimeout: generous}).dial()
	// In each direction this is more than the sockets hold.
	c.pipe(strings.Repeat("ECHO "+strings.Repeat("v", 20000)+" => v…\n", 1500))
}

// The connections are in memory, because the limit of open files may be lower.
func TestTenThousandConnections(t *testing.T) {
	const count = 10000
	f := startOne(t, Options{})
	inUse := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc + m.StackInuse)
	}
	before := inUse()
	for i := range count {
		c := f.dialInMemory()
		c.expect("GET", c.do("GET", fmt.Sprint(i)), "nil")
		c.in = nil
	}
	each := (inUse() - before) / count
	if t.Logf("%d bytes for each connection, with its client", each); each > 32<<10 || f.Stats().Connections != count {
		t.Errorf("%d connections take %d bytes each", f.Stats().Connections, each)
	}
	f.dial().talk("PING => +PONG")
}
