package failures

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// TestSimStops stops processes at random, several at once too, lets them go on, starts others and
// kills some. No read returns a value that was overwritten before, or older than that of an earlier read.
// Two cases are left out, since docs/guarantees.md excepts them: the first second after a stop, and
// processes that are stopped again or killed after they have gone on.
func TestSimStops(t *testing.T) {
	harness.EachSeed(t, 4, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
			x := &stops{Simulation: s, r: rand.New(rand.NewPCG(seed, 99))}
			x.backups = cmp.Or(*harness.BackupCount, []int{1, 2, 4}[seed%3])
			s.Full = seed%5 == 0
			x.run()
		})
	})
}

type stops struct {
	*harness.Simulation
	r         *rand.Rand
	backups   int
	up        []*harness.SimNode // processes that were never stopped
	down      []*harness.SimNode // those that are stopped
	again     []*harness.SimNode // those that went on
	woke      time.Time          // when a process went on last
	newest    int                // value that was written
	confirmed [12]int            // the newest value of each key whose write was confirmed
}

func (x *stops) run() {
	x.Change = func(c *cluster.Config) {
		harness.Backups(x.backups)(c)
		c.Failover = harness.FailoverOf(x.Seed)
	}
	addrs := make([]string, max(3+x.r.IntN(2), x.backups+1))
	hosts := make([]*sim.Host, len(addrs))
	for i := range hosts {
		hosts[i] = x.Host()
		addrs[i] = hosts[i].Addr() + harness.SimPort
	}
	together := x.r.IntN(2) == 0
	for i, h := range hosts {
		n := x.StartOn(h, fmt.Sprint("n", i), addrs, nil)
		x.Use(n)
		x.up = append(x.up, n)
		if !together {
			harness.WaitActive(x.T, n.Node)
		}
	}
	x.Settled()
	x.BackedUp(x.backups)
	x.write()
	for range 14 {
		x.event()
		time.Sleep(x.pause())
		if x.r.IntN(2) == 0 {
			x.write()
		}
		x.read()
	}
	for len(x.down) > 0 {
		x.wake()
	}
	for range 10 {
		x.read()
		time.Sleep(500 * time.Millisecond)
	}
}

// event changes something about one process.
func (x *stops) event() {
	switch p := x.r.IntN(10); {
	case p < 4 && len(x.up) > 1 || p < 1 && len(x.up) > 0:
		n := x.pick(&x.up)
		x.T.Log(time.Since(x.Start), n.Name(), "is stopped")
		n.Freeze()
		x.down = append(x.down, n)
	case p < 7 && len(x.down) > 0:
		x.wake()
	case p < 8 && len(x.up) > 0 && len(x.running()) > 1:
		n := x.pick(&x.up)
		x.T.Log(time.Since(x.Start), n.Name(), "is killed")
		x.Kill(n)
	case len(x.running()) > 0 && len(x.running())+len(x.down) < max(5, x.backups+2):
		n := x.StartOn(x.Host(), fmt.Sprint("n", x.Hosts), x.Addrs(), nil)
		x.T.Log(time.Since(x.Start), n.Name(), "is started")
		x.Use(n)
		x.up = append(x.up, n)
	}
}

func (x *stops) running() []*harness.SimNode { return slices.Concat(x.up, x.again) }

// wake lets a process go on.
func (x *stops) wake() {
	n := x.pick(&x.down)
	x.T.Log(time.Since(x.Start), n.Name(), "goes on")
	n.Proc.Thaw()
	time.Sleep(time.Duration(x.r.IntN(3000)) * time.Microsecond) // messages arrive before it notices
	n.Stall.Resume()
	x.woke = time.Now()
	x.again = append(x.again, n)
}

// pick takes a node out of a list.
func (x *stops) pick(list *[]*harness.SimNode) *harness.SimNode {
	i := x.r.IntN(len(*list))
	n := (*list)[i]
	*list = append((*list)[:i:i], (*list)[i+1:]...)
	return n
}

func (x *stops) pause() time.Duration {
	most := []time.Duration{1, 50 * time.Millisecond, 3 * time.Second, 9 * time.Second}[x.r.IntN(4)]
	return time.Duration(x.r.Int64N(int64(most)))
}

// write writes all keys through one node. Some writes may fail.
func (x *stops) write() {
	running := x.running()
	if len(running) == 0 {
		return
	}
	n := running[x.r.IntN(len(running))]
	x.newest++
	for k := range x.confirmed {
		ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
		d := harness.CallRecord{Node: n.Name(), Kind: harness.CallSet, Value: strconv.Itoa(x.newest), Call: x.History.Now()}
		err := n.C.Set(ctx, strconv.Itoa(k), []byte(d.Value))
		x.History.End("c/"+strconv.Itoa(k), d, err)
		if err == nil {
			x.confirmed[k] = x.newest
		}
		cancel()
	}
}

// read reads all keys through all nodes.
func (x *stops) read() {
	if time.Since(x.woke) < time.Second {
		return
	}
	for _, n := range x.running() {
		time.Sleep(time.Microsecond) // calls of one instant would count as concurrent
		for k, want := range x.confirmed {
			ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
			d := harness.CallRecord{Node: n.Name(), Call: x.History.Now()}
			v, err := n.C.Get(ctx, strconv.Itoa(k))
			cancel()
			d.Value = string(v)
			x.History.End("c/"+strconv.Itoa(k), d, err)
			if got, _ := strconv.Atoi(string(v)); err == nil && got < want {
				x.Errorf("after %v %s reads value %d of key %d, after value %d was confirmed", time.Since(x.Start), n.Name(), got, k, want)
			}
		}
	}
}
