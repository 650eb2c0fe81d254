// Command change measures how many commits a second three nodes make inside Change, and with a removal after the
// commit. It prints a table in about a minute.
//
// Each writer locks a row, commits, and invalidates the cache. The nodes share one process and talk over loopback. A mutex per
// row stands in for the database, and there are no readers. One Change takes 5 round trips for any number of caches, and two
// nested calls take 10, although loopback hides the difference.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/cluster"
)

const (
	nodes       = 3
	writers     = 12 // on all nodes together
	rounds      = 5
	roundTakes  = 1500 * time.Millisecond
	commitTakes = time.Millisecond
	manyRows    = 1000 // each has a tag of its own
)

// replica has the caches of one node.
type replica struct {
	node        *cluster.Node
	rows, lists *cluster.Cache[int]
}

type commitFunc = func(context.Context) error

// way is one way to commit a change of a row. The first of each workload is the one that the others are compared with.
type way struct {
	workload string
	rows     int
	name     string
	write    func(ctx context.Context, p replica, id string, commit commitFunc) error
}

var ways = []way{
	{"one hot row", 1, "commit, `Delete` in two caches", func(ctx context.Context, p replica, id string, commit commitFunc) error {
		return errors.Join(commit(ctx), p.rows.Delete(ctx, id), p.lists.Delete(ctx, id))
	}},
	{"one hot row", 1, "`Change`, a key in two caches", func(ctx context.Context, p replica, id string, commit commitFunc) error {
		return p.node.Change(ctx, commit, p.rows.ForKeys(id), p.lists.ForKeys(id))
	}},
	{"one hot row", 1, "the same with two nested calls", func(ctx context.Context, p replica, id string, commit commitFunc) error {
		return p.rows.Change(ctx, func(ctx context.Context) error { return p.lists.Change(ctx, commit, id) }, id)
	}},
	{"one hot row", 1, "`Change`, a key and a tag", changeKeyAndTag},
	{"1,000 tags", manyRows, "commit, `Delete`", func(ctx context.Context, p replica, id string, commit commitFunc) error {
		return errors.Join(commit(ctx), p.rows.Delete(ctx, id))
	}},
	{"1,000 tags", manyRows, "commit, `Delete`, `InvalidateTags`", func(ctx context.Context, p replica, id string, commit commitFunc) error {
		return errors.Join(commit(ctx), p.rows.Delete(ctx, id), p.lists.InvalidateTags(ctx, id))
	}},
	{"1,000 tags", manyRows, "`Change`, a key and a tag", changeKeyAndTag},
}

func changeKeyAndTag(ctx context.Context, p replica, id string, commit commitFunc) error {
	return p.node.Change(ctx, commit, p.rows.ForKeys(id), p.lists.ForTags(id))
}

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	var replicas []replica
	var join []string
	for range nodes {
		node, err := cluster.Start(ctx, cluster.Config{Bind: "127.0.0.1:0", Join: join, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			return err
		}
		defer node.Close()
		o := cluster.Options[int]{ChangeTimeout: 5 * time.Second}
		rows, rowsErr := cluster.NewCache(node, "rows", o)
		lists, listsErr := cluster.NewCache(node, "lists", o)
		if err := errors.Join(rowsErr, listsErr); err != nil {
			return err
		}
		replicas, join = append(replicas, replica{node, rows, lists}), append(join, node.GossipAddr())
	}

	rates, delays := make([][]float64, len(ways)), make([][]float64, len(ways))
	for round := range rounds + 1 {
		for i, w := range ways {
			rate, delay, err := w.measure(ctx, replicas)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", w.workload, w.name, err)
			}
			if round > 0 { // in the first, the cluster settles
				rates[i], delays[i] = append(rates[i], rate), append(delays[i], delay)
			}
		}
	}
	printTable(rates, delays)
	return nil
}

// measure returns the commits a second, and the median of the microseconds between a row's lock and its commit.
func (w way) measure(ctx context.Context, replicas []replica) (rate, delay float64, err error) {
	locks := make([]sync.Mutex, w.rows)
	delays := make([][]float64, writers)
	begun := time.Now()
	var g errgroup.Group // its goroutines end with the round
	for writer := range writers {
		g.Go(func() (err error) {
			for err == nil && time.Since(begun) < roundTakes {
				row := rand.N(w.rows)
				locks[row].Lock() // as an UPDATE does
				locked, unlock := time.Now(), sync.OnceFunc(locks[row].Unlock)
				err = w.write(ctx, replicas[writer%nodes], strconv.Itoa(row), func(context.Context) error {
					delays[writer] = append(delays[writer], float64(time.Since(locked).Microseconds()))
					time.Sleep(commitTakes)
					unlock()
					return nil
				})
				unlock()
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return 0, 0, err
	}
	all := slices.Concat(delays...)
	return float64(len(all)) / time.Since(begun).Seconds(), median(all), nil
}

func median(list []float64) float64 { return slices.Sorted(slices.Values(list))[len(list)/2] }

func printTable(rates, delays [][]float64) {
	loads, _ := os.ReadFile("/proc/loadavg") // only Linux has it
	load, _, _ := strings.Cut(string(loads), " ")
	fmt.Printf("%s, %s/%s, %d processors; load average %s.\n\n", runtime.Version(), runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), load)
	fmt.Println("| workload | way | commits a second | ÷ commit and `Delete` | µs before the commit |")
	fmt.Println("| --- | --- | ---: | ---: | ---: |")
	for i, w := range ways {
		first := slices.IndexFunc(ways, func(other way) bool { return other.workload == w.workload })
		rate := median(rates[i])
		fmt.Printf("| %s | %s | %.0f (%.0f–%.0f) | %.2f | %.0f |\n",
			w.workload, w.name, rate, slices.Min(rates[i]), slices.Max(rates[i]), rate/median(rates[first]), median(delays[i]))
	}
}
