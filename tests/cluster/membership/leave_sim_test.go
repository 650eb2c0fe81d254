//go:build long

package membership

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Leave returns when its context ends, whatever the others do, and its error says so. The node
// is closed then, or soon after.
func TestSimLeaveInTime(t *testing.T) {
	for name, befall := range map[string]func(s *harness.Simulation, others []*harness.SimNode){
		"all others are stopped": func(_ *harness.Simulation, others []*harness.SimNode) {
			for _, n := range others {
				n.Proc.Freeze()
			}
		},
		"cut off": func(s *harness.Simulation, others []*harness.SimNode) {
			for _, n := range others {
				s.Net.Split([]string{"host1"}, []string{n.Host.Name()}, simnet.BlackHole)
			}
		},
		"nothing comes back": func(s *harness.Simulation, others []*harness.SimNode) {
			for _, n := range others {
				s.Net.Cut(n.Host.Name(), "host1", simnet.BlackHole)
			}
		},
		"one host has lost its power": func(_ *harness.Simulation, others []*harness.SimNode) { others[0].Host.Crash() },
		"a slow way": func(s *harness.Simulation, others []*harness.SimNode) {
			for _, n := range others {
				l := simnet.Link{Latency: 400 * time.Millisecond, Bandwidth: 20 << 10}
				s.Net.SetLink("host1", n.Host.Name(), l)
				s.Net.SetLink(n.Host.Name(), "host1", l)
			}
		},
	} {
		for _, after := range []time.Duration{0, 3 * time.Second} {
			for _, within := range []time.Duration{500 * time.Millisecond, 2 * time.Second, 10 * time.Second} {
				t.Run(name, func(t *testing.T) {
					harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
						s.Change = harness.Backups(1)
						nodes := s.Cluster(4)
						s.Fill(500)
						befall(s, nodes[1:])
						time.Sleep(after)
						ctx, cancel := context.WithTimeout(context.Background(), within)
						defer cancel()
						begin := time.Now()
						err := nodes[0].Leave(ctx)
						took := time.Since(begin)
						if took > within+time.Millisecond {
							s.Errorf("after %v: took %v, not %v: %v", after, took, within, err)
						}
						t.Logf("after %v: took %v of %v: %v", after, took, within, err)
						if err := nodes[0].Close(); err != nil {
							s.Errorf("closing: %v", err)
						}
						if took := time.Since(begin); took > within+10*time.Second {
							s.Errorf("closed only after %v", took)
						}
						thaw(nodes[1:])
					})
				})
			}
		}
	}
}

// thaw lets stopped nodes go on, and waits until their gossip has finished its work.
func thaw(nodes []*harness.SimNode) {
	for _, n := range nodes {
		n.Proc.Thaw()
	}
	time.Sleep(5 * time.Second)
}

// Each call of Leave returns when its own context ends.
func TestSimLeaveTwice(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		s.Fill(100)
		for _, n := range nodes[1:] {
			n.Proc.Freeze()
		}
		var wg sync.WaitGroup
		for _, within := range []time.Duration{8 * time.Second, time.Second, 2 * time.Second} { // the short ones end before the others are dropped
			wg.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), within)
				defer cancel()
				begin := time.Now()
				err := nodes[0].Leave(ctx)
				if took := time.Since(begin); took > within+time.Millisecond {
					s.Errorf("took %v, not %v", took, within)
				}
				if within < 8*time.Second && !errors.Is(err, context.DeadlineExceeded) {
					s.Errorf("within %v: %v", within, err)
				}
			})
			time.Sleep(time.Millisecond)
		}
		wg.Wait()
		thaw(nodes[1:])
	})
}

// A Load that ignores its context keeps Close from returning, but not Leave.
func TestSimLeaveBesideALoad(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		n := s.Cluster(1)[0]
		loading, end := make(chan struct{}), make(chan struct{})
		c := harness.Open(t, n.Node, "loaded", cluster.Options[string]{Load: func(context.Context, string) (string, error) {
			close(loading)
			<-end
			return "", nil
		}})
		var wg sync.WaitGroup
		wg.Go(func() { _, _ = c.Get(context.Background(), "key") })
		<-loading
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		begin := time.Now()
		if err := n.Leave(ctx); err != nil { // there was nothing to hand over
			s.Errorf("%v", err)
		}
		if took := time.Since(begin); took > time.Second {
			s.Errorf("took %v", took)
		}
		if !errors.Is(n.Ready(), cluster.ErrClosed) {
			s.Errorf("after Leave: %v", n.Ready())
		}
		close(end)
		wg.Wait()
	})
}
