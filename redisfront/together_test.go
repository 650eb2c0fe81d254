//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/redisfront/internal/keyspace"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestEachSetOfAPipelineHasItsOwnResult(t *testing.T) {
	nodes := startNodes(t, 2, func(c *cluster.Config) { c.MaxValue = 2000 })
	o := patterns(t, "s:*=s,keep-deleted=10m")
	f, other := serve(t, nodes[0], o), serve(t, nodes[1], o).dial()
	other.talk("SET s:large old => +OK \n SET s:gone old => +OK \n DEL s:gone => :1 \n SET s:plain old EX 99999 => +OK")
	f.dialInMemory().pipe(`
		SET s:plain 1             => +OK
		SET s:gone 2              => +OK
		SET s:long 3 EX 99999     => +OK
		SET s:large ` + strings.Repeat("v", 2001) + ` => -TOOLARGE …
		SET plain 4               => +OK
		SETEX s:short 7777 5      => +OK
		SET s:never 6 PX 9223372036854775807 => -ERR invalid expire time…
		SET s:huge ` + strings.Repeat("v", 5000) + ` => -TOOLARGE …`)
	other.talk(`
		MGET s:plain s:gone s:long s:large plain s:short s:never => [1 nil 3 nil 4 5 nil]
		TTL s:plain => :-1
		TTL s:long  => :99…
		TTL s:short => :7…`)
	if got := f.Stats().RefusedDeleted; got != 1 {
		t.Errorf("%d late writes are counted, want 1", got)
	}
	f.expectErrors("too_large", 2)
}

func TestSimSetsOfAPipelineWaitTogether(t *testing.T) {
	const latency, keys, pause = 5 * time.Millisecond, 20, 500 * time.Millisecond
	harness.Simulate(t, 1, simnet.Link{Latency: latency}, func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		s.Linked()
		s.BackedUp(1)
		server, err := New(nodes[0].Node, Options{})
		if err != nil {
			s.T.Fatal(err)
		}
		f := &front{Server: server, t: s.T}
		defer f.Close()
		c, second := f.dialInMemory(), f.dialInMemory()
		c.talk("SET other v => +OK")
		// setAll returns how long a pipeline has taken, and reads its keys at another node.
		setAll := func(value string) time.Duration {
			var script strings.Builder
			for i := range keys {
				fmt.Fprintf(&script, "SET %d %s => +OK\n", i, value)
			}
			begin := time.Now()
			c.pipe(script.String())
			took := time.Since(begin)
			for i := range keys {
				if got, err := harness.OpenBytes(s.T, nodes[1].Node, "redis-0").Get(s.T.Context(), fmt.Sprint(i)); string(got) != value {
					s.Errorf("key %d has %q after the reply, want %q: %v", i, got, value, err)
				}
			}
			return took
		}
		setAll("old") // the first writes after a join take more round trips
		if took := setAll("first"); took > 8*latency {
			s.Errorf("the pipeline has taken %v, which is more than four round trips", took)
		}

		second.talk("GET other => v")
		nodes[2].Freeze()
		thawed := make(chan struct{})
		time.AfterFunc(pause/2, func() {
			defer close(thawed)
			begin := time.Now()
			if second.pipe("GET other => v \n PING => +PONG"); time.Since(begin) > 0 {
				s.Errorf("another connection has waited for %v", time.Since(begin))
			}
			time.Sleep(pause / 2)
			nodes[2].Thaw()
		})
		if took := setAll("second"); took < pause {
			s.Errorf("the replies came after %v, before the paused node had the values", took)
		}
		<-thawed
	})
}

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
