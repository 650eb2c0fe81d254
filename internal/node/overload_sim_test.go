//go:build long

package node_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// stuckness says what a stuck member still does: its gossip lives, and its host accepts what is
// sent.
type unresponsiveness int32

const (
	responsive     unresponsiveness = iota
	silent                          // nothing is answered on its connections, nor on new ones
	onlyKeepAlives                  // keep-alives are answered, and nothing else
)

// stuckConn gives its reader whole frames, and only those that a stuck member still reads.
type stuckConn struct {
	net.Conn
	how    *atomic.Int32
	opened bool
	have   []byte
}

func (c *stuckConn) Read(b []byte) (int, error) {
	for len(c.have) == 0 {
		head := make([]byte, 4)
		size := 0
		if !c.opened {
			head = make([]byte, 10) // of the opening frame
		}
		if _, err := io.ReadFull(c.Conn, head); err != nil {
			return 0, err
		}
		if c.opened {
			size = int(binary.BigEndian.Uint32(head))
		} else {
			size = int(binary.BigEndian.Uint16(head[8:]))
		}
		rest := make([]byte, size)
		if _, err := io.ReadFull(c.Conn, rest); err != nil {
			return 0, err
		}
		const typeAt, keepAlive = 4, 5
		keeps := c.opened && rest[typeAt] == keepAlive
		switch unresponsiveness(c.how.Load()) {
		case silent:
			keeps = false
		case onlyKeepAlives:
			keeps = keeps || !c.opened
		default:
			keeps = true
		}
		c.opened = true
		if keeps {
			c.have = append(head, rest...)
		}
	}
	k := copy(b, c.have)
	c.have = c.have[k:]
	return k, nil
}

// flood makes calls from many goroutines and checks that each is answered in time. With names,
// an error has to say which members have not confirmed.
type flood struct {
	calls, done, named, unnamed, refused atomic.Int64
}

func (f *flood) run(s *harness.Simulation, count int, stuck []string, names bool, call func(ctx context.Context, i int) error) {
	const workers = 512
	var wg sync.WaitGroup
	for w := range workers {
		wg.Go(func() {
			for i := w; i < count; i += workers {
				begin := time.Now()
				err := call(context.Background(), i)
				if took := time.Since(begin); took > harness.RequestTimeout+2*slots.TickEvery {
					s.Errorf("call %d took %v: %v", i, took, err)
				}
				f.calls.Add(1)
				var partial *cluster.PartialError
				switch {
				case err == nil || errors.Is(err, cluster.ErrNotFound):
					f.done.Add(1)
				case errors.Is(err, cluster.ErrOverloaded):
					f.refused.Add(1)
					time.Sleep(time.Millisecond) // and tries something else
				case errors.As(err, &partial):
					f.named.Add(1)
					for _, m := range partial.Members {
						if !slices.Contains(stuck, m) {
							s.Errorf("call %d: %v", i, err)
						}
					}
				case slices.ContainsFunc(stuck, func(m string) bool { return strings.Contains(err.Error(), m) }):
					f.named.Add(1)
				case !names && errors.Is(err, cluster.ErrUnavailable):
					f.unnamed.Add(1)
				default:
					s.Errorf("call %d: nobody is named by %v", i, err)
				}
			}
		})
	}
	wg.Wait()
}

func (f *flood) String() string {
	return fmt.Sprintf("%d calls: %d done, %d ended with the names of those who have not confirmed, %d without, %d refused",
		f.calls.Load(), f.done.Load(), f.named.Load(), f.unnamed.Load(), f.refused.Load())
}

// floodMemory is the budget of the flooded node. Its whole process may grow by floodGrows
// meanwhile: by the budget, by what that does not count, and by calls in flight.
const (
	floodMemory = 8 << 20
	floodGrows  = 3 * floodMemory
)

// A member does not answer, but gossip does not notice. Calls do not hang and memory does not grow,
// whether the member has to confirm a Delete or to back up a Set.
func TestSimUnresponsiveMember(t *testing.T) {
	const count = 30_000
	long := strings.Repeat("long", 250)
	for _, how := range []unresponsiveness{silent, onlyKeepAlives} {
		for _, backups := range []int{-1, 1} {
			for _, what := range []string{"delete", "set"} {
				t.Run(fmt.Sprintf("%d/%d/%s", how, backups, what), func(t *testing.T) {
					harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
						s.Change = func(c *cluster.Config) { c.Backups, c.Memory = backups, floodMemory }
						first := s.Join("n1")
						harness.Patient(first.C, harness.RequestTimeout) // it limits Deletes too
						h, p := s.Host(), atomic.Int32{}
						stuck := s.StartOn(h, "n2", s.Addrs(), func(c *cluster.Config) {
							harness.WrapConns(c, func(nc net.Conn) net.Conn { return &stuckConn{Conn: nc, how: &p} })
						})
						s.Use(stuck)
						harness.WaitActive(t, stuck.Node)
						s.Agreed()
						s.Linked()
						p.Store(int32(how))
						before := harness.Heap()
						var f flood
						f.run(s, count, []string{"n2"}, what == "delete", func(ctx context.Context, i int) error {
							if what == "set" {
								return first.C.Set(ctx, fmt.Sprint(long, i), make([]byte, 1000))
							}
							return first.C.Delete(ctx, fmt.Sprint(long, i))
						})
						grown := harness.Heap() - before
						t.Logf("%v; the heap has grown by %d KiB", &f, grown>>10)
						if grown > floodGrows {
							s.Errorf("the heap has grown by %d bytes, over %d", grown, floodGrows)
						}
						if f.named.Load() == 0 {
							s.Errorf("no call had to wait for the member that is stuck")
						}
						if backups > 0 && f.refused.Load() == 0 {
							s.Errorf("%d writes that are not confirmed, and none was refused", f.named.Load())
						}
						if len(first.Members()) != 2 {
							s.Errorf("the member was dropped")
						}
						p.Store(int32(responsive))
						for _, n := range s.All() { // as at the end of every test
							s.Drop(n)
							_ = n.Close()
						}
					})
				})
			}
		}
	}
}

// A node is cut off and gets very many Deletes, before and after it notices that it is alone. Calls
// do not hang and memory does not grow.
func TestSimDeletesOnIsolatedNode(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) {
			c.Backups, c.Memory = 1, floodMemory
			c.Patience = -1 // a patient node would not begin these Deletes
		}
		nodes := s.Cluster(3)
		s.Fill(1000)
		harness.Patient(nodes[0].C, harness.RequestTimeout) // it limits Deletes too
		for _, n := range nodes[1:] {
			s.Net.Split([]string{nodes[0].Host.Name()}, []string{n.Host.Name()}, simnet.BlackHole)
		}
		before := harness.Heap()
		var f flood
		f.run(s, 1_000_000, []string{"n2", "n3"}, false, func(ctx context.Context, i int) error {
			return nodes[0].C.Delete(ctx, fmt.Sprint("key", i))
		})
		grown := harness.Heap() - before
		t.Logf("%v; the heap has grown by %d KiB", &f, grown>>10)
		if grown > floodGrows {
			s.Errorf("the heap has grown by %d bytes, over %d", grown, floodGrows)
		}
		// When the first of the two is out, slots are taken anew. Until that is done, there is
		// nothing that a member could confirm.
		if f.unnamed.Load() > f.named.Load()/10 || f.done.Load() < f.calls.Load()/2 {
			s.Errorf("%v", &f)
		}
		s.Net.Heal()
		s.Agreed()
		for _, n := range nodes {
			if err := n.C.Set(context.Background(), "after", []byte("all")); err != nil {
				s.Errorf("%v", err)
			}
		}
	})
}

// If more callers wait than can be answered in time, the last ones are refused at once. Calls on
// another cache are not.
func TestSimTooManyCallersAreRefused(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(2)
		ctx := context.Background()
		crowded, other := harness.OpenBytes(t, nodes[0].Node, "crowded"), harness.OpenBytes(t, nodes[0].Node, "other")
		key := s.OwnedBy(nodes[1], "crowded", 1)[0]
		otherKey := s.OwnedBy(nodes[0], "other", 1)[0]
		s.Net.Cut(nodes[1].Host.Name(), nodes[0].Host.Name(), simnet.BlackHole) // its answers are lost
		const callers = 20_000
		var refused, unanswered atomic.Int64
		var wg sync.WaitGroup
		for i := range callers {
			wg.Go(func() {
				begin := time.Now()
				var err error
				if i%2 == 0 {
					_, err = crowded.Get(ctx, key)
				} else {
					_, err = crowded.GetMany(ctx, []string{key})
				}
				took := time.Since(begin)
				switch {
				case errors.Is(err, cluster.ErrOverloaded) && took == 0:
					refused.Add(1)
				case errors.Is(err, cluster.ErrUnavailable) && took <= harness.RequestTimeout+2*slots.TickEvery:
					unanswered.Add(1)
				default:
					t.Errorf("after %v: %v", took, err)
				}
			})
		}
		if err := other.Set(ctx, otherKey, []byte("v")); errors.Is(err, cluster.ErrOverloaded) {
			t.Errorf("another cache: %v", err)
		}
		wg.Wait()
		most := int64(registry.CallsPerProcessor * runtime.GOMAXPROCS(0))
		if unanswered.Load() != most || refused.Load() != callers-most {
			t.Errorf("%d calls waited, and %d were refused at once", unanswered.Load(), refused.Load())
		}
	})
}
