// Command queries counts the queries of a full local cache, beside those of otter and golang-lru. Its arguments are
// trace files. It prints a table.
//
// There is one reader, and no value changes or expires. A local cache's count varies by about 1 % with its hash seed.
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"slices"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/maypok86/otter/v2"

	"github.com/peercache/peercache/bench/internal/replay"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

const (
	rounds       = 3
	patternSize  = 1000
	patternReads = 60_000
	// firstScanned is the first of the keys that a pattern reads only once. No cache can save their queries, so these do not count.
	firstScanned = 1 << 30
)

type workload struct {
	name  string
	size  int
	reads []int
}

func patterns() []workload {
	r := rand.New(rand.NewPCG(1, 2))
	zipf := rand.NewZipf(r, 1.01, 1, 100*patternSize)
	pattern := func(name string, keyOf func(i int) int) workload {
		w := workload{name: name, size: patternSize}
		for i := range patternReads {
			w.reads = append(w.reads, keyOf(i))
		}
		return w
	}
	return []workload{
		pattern("500 keys beside a crawler", func(i int) int {
			if i%6 > 0 {
				return firstScanned + i
			}
			return r.IntN(500)
		}),
		pattern("700 keys between exports", func(i int) int {
			if i%10_000 >= 5000 {
				return firstScanned + i
			}
			return r.IntN(700)
		}),
		pattern("Zipf's law", func(int) int { return int(zipf.Uint64()) }),
		pattern("850 keys that move", func(i int) int { return i/20 + r.IntN(850) }),
		pattern("900 keys, replaced at once", func(i int) int { return i/10_000*900 + r.IntN(900) }),
		pattern("a loop over 1,100 keys", func(i int) int { return i % 1100 }),
	}
}

// opener returns the read of a new cache, which calls query for a miss.
type opener func(size int, query func(key int)) (read func(key int))

func localOn(node *cluster.Node) opener {
	return func(size int, query func(int)) func(int) {
		c := must(local.New(node, "rows", local.Options[int, int]{Size: size, Load: func(_ context.Context, key int) (int, error) {
			query(key)
			return 0, nil
		}}))
		return func(key int) { must(c.Get(context.Background(), key)) }
	}
}

// openOtter lets otter work in the caller's goroutine, so that it does not lag behind.
func openOtter(size int, query func(int)) func(int) {
	c := otter.Must(&otter.Options[int, int]{MaximumSize: size, Executor: func(f func()) { f() }})
	return func(key int) {
		if _, ok := c.GetIfPresent(key); !ok {
			query(key)
			c.Set(key, 0)
		}
	}
}

func openLRU(size int, query func(int)) func(int) {
	c := must(lru.New[int, int](size))
	return func(key int) {
		if _, ok := c.Get(key); !ok {
			query(key)
			c.Add(key, 0)
		}
	}
}

func (w workload) countQueries(open opener) (count int) {
	read := open(w.size, func(key int) {
		if key < firstScanned {
			count++
		}
	})
	for _, key := range w.reads {
		read(key)
	}
	return count
}

func main() {
	all := patterns()
	for _, path := range os.Args[1:] {
		trace := must(replay.ReadTrace(path))
		var reads []int
		for _, key := range trace.Reads {
			reads = append(reads, -int(key)) // below firstScanned
		}
		all = append(all, workload{trace.Name, patternSize, reads}, workload{trace.Name, 4 * patternSize, reads})
	}
	node := must(cluster.Start(context.Background(), cluster.Config{}))
	defer node.Close()
	fmt.Println("| reads | `Size` | local | otter | golang-lru |\n| --- | ---: | ---: | ---: | ---: |")
	for _, w := range all {
		var ofOtter []int // it varies most
		for range rounds {
			ofOtter = append(ofOtter, w.countQueries(openOtter))
		}
		fmt.Printf("| %s | %d | %d | %d–%d | %d |\n", w.name, w.size,
			w.countQueries(localOn(node)), slices.Min(ofOtter), slices.Max(ofOtter), w.countQueries(openLRU))
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
