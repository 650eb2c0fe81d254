//go:build long

package redisfront

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/requests/editors"
	"github.com/peercache/peercache/internal/node/state/hotkeys"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimEditOfALargeCollectionSendsLittle(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		fronts := simulatedAll(s, nodes...)
		defer closeAll(fronts)
		s.Settled()
		keys, c := keysHeldBy(s, nodes[0], nodes[1], 2), fronts[2].dialOwn()
		hash, ranking := keys[0], keys[1]
		c.fill("HSET", hash, 3000, func(i int) []string { return append(setMember(i), "some value") })
		c.fill("ZADD", ranking, 3000, func(i int) []string { return append([]string{fmt.Sprint(i)}, setMember(i)...) })
		member, readsBefore := setMember(1500)[0], reads(fronts[2].cache("redis-0").Stats())
		for _, script := range []string{
			"HSET " + hash + " " + member + " other => :0",
			"EXPIRE " + hash + " 1000 => :1",
			"ZINCRBY " + ranking + " 7 " + member + " => 1507",
		} {
			before := s.Net.Stats().Bytes
			c.talk(script)
			if sent := s.Net.Stats().Bytes - before; sent == 0 || sent > 3000 {
				s.T.Errorf("%s sends %d bytes", script, sent)
			}
		}
		if count := reads(fronts[2].cache("redis-0").Stats()) - readsBefore; count != 0 {
			s.T.Errorf("the commands make %d reads", count)
		}

		s.Kill(nodes[0])
		s.Settled()
		c.talk("HGET " + hash + " " + member + " => other \n TTL " + hash + " => :9… \n ZRANK " + ranking + " " + member + " => :1506")
	})
}

// The commands of a pipeline share a batch, whatever becomes of each.
func TestSimOwnersRunAPipeline(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		fronts := simulatedAll(s, nodes[:2]...) // the third declines all
		defer closeAll(fronts)
		s.Settled()
		c := fronts[0].dialOwn()
		var setup, script, check strings.Builder
		for i := range 12 {
			fmt.Fprintf(&setup, "SET text%[1]d x => +OK \n SADD same%[1]d m => :1 \n SADD gone%[1]d m => :1 \n", i)
			fmt.Fprintf(&script, `
				INCR new%[1]d        => :1
				SET plain%[1]d v     => +OK
				INCR text%[1]d       => -ERR value is not an integer…
				SADD same%[1]d m     => :0
				SREM gone%[1]d m     => :1
				EXPIRE none%[1]d 10  => :0
				INCRBY new%[1]d 4    => :5
				EXPIRE new%[1]d 100  => :1
			`, i)
			fmt.Fprintf(&check, "GET new%[1]d => 5 \n TTL new%[1]d => :100 \n EXISTS gone%[1]d none%[1]d => :0 \n", i)
		}
		c.pipe(setup.String())
		c.pipe(script.String())
		c.pipe(check.String())
		if stats := fronts[0].cache("redis-0").Stats(); stats.FailedWrites+stats.Refused != 0 {
			s.T.Errorf("%d writes count as failed, and %d as refused", stats.FailedWrites, stats.Refused)
		}
	})
}

func TestSimBusyCounterIsAHotKey(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		fronts := simulatedAll(s, s.Cluster(2)...)
		defer closeAll(fronts)
		for _, f := range fronts { // one of them owns the key
			hot, c, before := node.Of(f.node).HotKeys, f.dialOwn(), f.writes()
			hot.List()
			c.talk(strings.Repeat("INCR busy => :…\n", 50))
			if list := hot.List(); !slices.ContainsFunc(list, func(k hotkeys.HotKey) bool { return k.Key == "busy" && k.Reads == 50 }) {
				s.T.Errorf("the hot keys are %+v", list)
			}
			if writes := f.writes() - before; writes != 50 {
				s.T.Errorf("50 commands count as %d writes", writes)
			}
		}
	})
}

func TestSimPanickingEditorFailsOnlyItsCall(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		var log harness.NodeLog
		s.Change = harness.LogTo(&log)
		nodes := s.Cluster(2)
		fronts := simulatedAll(s, nodes...)
		defer closeAll(fronts)
		key := s.OwnedBy(nodes[0], "redis-0", 1)[0]
		node.Of(nodes[0].Node).Editors.Register(editors.Redis, func([]byte, protocol.Draft) (protocol.Draft, bool) { panic("secret") })
		for _, f := range fronts {
			f.dialOwn().talk("SET " + key + " 1 => +OK \n INCR " + key + " => -FAILED…panicked… \n GET " + key + " => 1")
			if failed := f.cache("redis-0").Stats().FailedWrites; failed != 1 {
				s.T.Errorf("%d writes count as failed", failed)
			}
		}
		if log.Count("panicked", "editors.go") == 0 || log.Count("secret") != 0 {
			s.T.Errorf("want the stack without the panic's value:\n%s", log.String())
		}
	})
}

// A client that waits 10 s must get its reply, also if a command waits first for its owner, and then for its own read.
func TestSimDeclinedCommandKeepsItsDeadline(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.RequestTimeout = 0 }
		nodes := s.Cluster(3)
		f := simulated(s, nodes[0])
		defer f.Close()
		s.Settled()
		key := keysHeldBy(s, nodes[1], nodes[0], 1)[0]
		f.dialOwn().talk("SET " + key + " 1 => +OK")
		here := node.Of(nodes[0].Node)
		here.Editors.Register(editors.Redis, func(_ []byte, d protocol.Draft) (protocol.Draft, bool) {
			ns := here.Caches.Get("redis-0")
			ns.Permits.Request(tasks.PermitRequest{Key: ns.Hasher.Hash(key)}, func(bool) {}) // so the read begins after the partition
			time.AfterFunc(tasks.PermitFor/2, func() { s.Isolate(nodes[0]) })
			return d, false
		})
		nodes[1].Freeze()
		defer nodes[1].Thaw()
		began := time.Now()
		f.dialOwn().talk("INCR " + key + " => -UNAVAILABLE…")
		if took := time.Since(began); took > 8*time.Second+harness.Slack {
			s.T.Errorf("INCR takes %v", took)
		}
	})
}
