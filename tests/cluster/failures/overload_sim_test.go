//go:build long

package failures

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// writingValues returns a call that stores a value of that size on one of the nodes.
func writingValues(s *harness.Simulation, nodes []*harness.SimNode, size int) func(i int) error {
	value := make([]byte, size)
	return func(i int) error { return nodes[i%len(nodes)].C.Set(s.T.Context(), fmt.Sprint(i), value) }
}

// The writes fill two thirds of the links, and go on during a short pause and after it.
func TestSimBusyLinksRecoverFromAPause(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const pauseAt, pause = time.Second, 900 * time.Millisecond
		nodes := onSlowLinks(s, 20, 0)
		time.AfterFunc(pauseAt, nodes[1].Freeze)
		time.AfterFunc(pauseAt+pause, nodes[1].Thaw)
		writes := offerCalls(60, pauseAt+pause+5*time.Second, 3*time.Second, writingValues(s, nodes, 50_000))
		t.Log(writes)
		if !writes.allDoneWithin(250 * time.Millisecond) {
			s.Errorf("5 s after the pause: %v", writes)
		}
	})
}

// Links of 20 Mbit/s carry 7.5 MB a second together. A value crosses 5/3 of them on average.
func TestSimTwiceTheLoadThatLinksCarry(t *testing.T) {
	for _, load := range []struct{ size, peak, percent int }{{10_000, 450, 90}, {50_000, 90, 90}, {250_000, 18, 70}} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			const seconds = 4
			nodes := onSlowLinks(s, 20, 0)
			write := writingValues(s, nodes, load.size)
			var refused sync.Map
			during := offerCalls(2*load.peak, 3*time.Second, seconds*time.Second, func(i int) error {
				err := write(i)
				if errors.Is(err, cluster.ErrOverloaded) {
					refused.Store(fmt.Sprint(i), nil)
				}
				return err
			})
			t.Logf("%d bytes, %d %% of the peak: %v", load.size, 100*during.done/seconds/load.peak, during)
			if during.done < seconds*load.peak*load.percent/100 || during.failed > during.refused/4 {
				s.Errorf("values of %d bytes, of which the links carry %d: %v", load.size, seconds*load.peak, during)
			}
			after := offerCalls(load.peak/3, 2*time.Second, time.Second, func(i int) error { return write(1e6 + i) })
			if !after.allDoneWithin(500 * time.Millisecond) {
				s.Errorf("values of %d bytes, after the overload: %v", load.size, after)
			}
			checkRefusals(s, &refused)
		})
	}
}

// The caller's own link is fast, so only the owners see the backlog.
func TestSimOwnerRefusesWhatItCannotBackUp(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const peak, seconds = 50, 4
		nodes := onSlowLinks(s, 20, 0)
		s.Net.SetUplink(nodes[0].Host.Name(), simnet.Uplink{Bandwidth: 125e6})
		keys := s.OwnedBy(nodes[1], "c", 2*peak*2*seconds)
		var refused sync.Map
		writes := offerCalls(2*peak, 3*time.Second, seconds*time.Second, func(i int) error {
			err := nodes[0].C.Set(s.T.Context(), keys[i], make([]byte, 50_000))
			if errors.Is(err, cluster.ErrOverloaded) {
				refused.Store(keys[i], nil)
			}
			return err
		})
		t.Log(writes)
		if writes.done < seconds*peak*7/10 {
			s.Errorf("the link carries %d values: %v", seconds*peak, writes)
		}
		checkRefusals(s, &refused)
	})
}

// checkRefusals checks that the writes of these keys were counted, and have stored nothing.
func checkRefusals(s *harness.Simulation, refused *sync.Map) {
	var want, counted uint64
	for key := range refused.Range {
		want++
		if _, err := s.All()[0].C.Get(s.T.Context(), key.(string)); !errors.Is(err, cluster.ErrNotFound) {
			s.Errorf("the read after a refused write returns the error %v", err)
		}
	}
	for _, n := range s.All() {
		counted += n.C.Stats().OverloadedWrites
	}
	if counted != want {
		s.Errorf("%d writes were refused, and %d counted", want, counted)
	}
}

// lateConn belongs to a busy application: a reader that had to wait for the network then waits for its turn.
type lateConn struct {
	net.Conn
	turn *atomic.Int64
}

func (c lateConn) Read(b []byte) (int, error) {
	begin := time.Now()
	n, err := c.Conn.Read(b)
	if time.Since(begin) > 0 {
		time.Sleep(time.Duration(c.turn.Load()))
	}
	return n, err
}

// Receipts come late here, but the links have room for everything.
func TestSimSlowNodesRefuseNothing(t *testing.T) {
	for _, size := range []int{10_000, 100_000} {
		harness.Simulate(t, 1, simnet.Link{}, func(s *harness.Simulation) {
			var turn atomic.Int64
			s.Change = func(c *cluster.Config) {
				c.Backups, c.Memory = 1, 256<<20
				harness.WrapConns(c, func(nc net.Conn) net.Conn { return lateConn{nc, &turn} })
			}
			nodes := s.Cluster(3)
			s.BackedUp(1)
			time.Sleep(harness.NearTTL)
			write := writingValues(s, nodes, size)
			offerCalls(20, 0, time.Second, write) // dials the lanes
			turn.Store(int64(100 * time.Millisecond))
			defer turn.Store(0)
			single := offerCalls(5, 0, 20*time.Second, write)
			burst := offerCalls(100e6/size, 0, 100*time.Millisecond, write)
			t.Log(burst)
			if !single.allDoneWithin(time.Second) || !burst.allDoneWithin(time.Second) {
				s.Errorf("values of %d bytes, one by one: %v; 10 MB at once: %v", size, single, burst)
			}
		})
	}
}

// The burst takes a third of the time that its writes have.
func TestSimSetWithLittleTimeWaitsForRoom(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const timeout = 250 * time.Millisecond
		nodes := onSlowLinks(s, 100, 0)
		keys := remoteKeys(s, nodes[1], nodes[0], "c", 50)
		write := func(i int) error {
			ctx, cancel := context.WithTimeout(s.T.Context(), timeout)
			defer cancel()
			return nodes[0].C.Set(ctx, keys[i], make([]byte, 20_000))
		}
		for range 2 { // the first burst shows the node how fast its link is
			if writes := offerCalls(5000, 0, 10*time.Millisecond, write); !writes.allDoneWithin(timeout) {
				s.Errorf("%v", writes)
			}
		}
	})
}
