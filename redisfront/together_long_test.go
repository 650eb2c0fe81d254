//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/redisfront/internal/keyspace"
)

func TestPipelineReadsHitsAndMissesOfSeveralCaches(t *testing.T) {
	const keys = 2*keyspace.Width + 3
	for count := 1; count <= 3; count += 2 {
		f := serve(t, startNodes(t, count)[0], patterns(t, "p:*=p"))
		var writes, reads strings.Builder
		var names, values []string
		for i := range keys {
			name, value := fmt.Sprint([]string{"", "", "p:"}[i%3], i/3, "/", i%3%2), "nil" // both caches have the keys that end in 0
			if i%4 != 0 {
				value = fmt.Sprint("v", i)
				fmt.Fprintf(&writes, "SET %s %s => +OK\n", name, value)
			}
			fmt.Fprintf(&reads, "GET %s => %s\n", name, value)
			names, values = append(names, name), append(values, value)
		}
		c := f.dial()
		c.pipe(writes.String())
		c.pipe(reads.String())
		c.talk(fmt.Sprintf("MGET %s => %v", strings.Join(names, " "), values))
		db, p := f.cache("redis-0").Stats(), f.cache("p").Stats()
		if got, want := db.Misses+p.Misses, uint64(2*((keys+3)/4)); got != want {
			t.Errorf("%d nodes count %d misses, want %d", count, got, want)
		}
	}
}
