package cluster

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/sim"
)

// Leave returns when its context ends, whatever the others do, and its error says so. The node
// is closed then, or soon after.
func TestSimLeaveInTime(t *testing.T) {
	needLong(t)
	for name, befall := range map[string]func(s *simulation, others []*simNode){
		"all others are stopped": func(_ *simulation, others []*simNode) {
			for _, n := range others {
				n.proc.Freeze()
			}
		},
		"cut off": func(s *simulation, others []*simNode) {
			for _, n := range others {
				s.net.Split([]string{"host1"}, []string{n.host.Name()}, sim.BlackHole)
			}
		},
		"nothing comes back": func(s *simulation, others []*simNode) {
			for _, n := range others {
				s.net.Cut(n.host.Name(), "host1", sim.BlackHole)
			}
		},
		"one host has lost its power": func(_ *simulation, others []*simNode) { others[0].host.Crash() },
		"a slow way": func(s *simulation, others []*simNode) {
			for _, n := range others {
				l := sim.Link{Latency: 400 * time.Millisecond, Bandwidth: 20 << 10}
				s.net.SetLink("host1", n.host.Name(), l)
				s.net.SetLink(n.host.Name(), "host1", l)
			}
		},
	} {
		for _, after := range []time.Duration{0, 3 * time.Second} {
			for _, within := range []time.Duration{500 * time.Millisecond, 2 * time.Second, 10 * time.Second} {
				t.Run(name, func(t *testing.T) {
					simulate(t, 1, sim.LAN(), func(s *simulation) {
						s.change = backups(1)
						nodes := s.cluster(4)
						s.fill(500)
						befall(s, nodes[1:])
						time.Sleep(after)
						ctx, cancel := context.WithTimeout(context.Background(), within)
						defer cancel()
						begin := time.Now()
						err := nodes[0].Leave(ctx)
						took := time.Since(begin)
						if took > within+time.Millisecond {
							s.errorf("after %v: took %v, not %v: %v", after, took, within, err)
						}
						t.Logf("after %v: took %v of %v: %v", after, took, within, err)
						if err := nodes[0].Close(); err != nil {
							s.errorf("closing: %v", err)
						}
						if took := time.Since(begin); took > within+10*time.Second {
							s.errorf("closed only after %v", took)
						}
						thaw(nodes[1:])
					})
				})
			}
		}
	}
}

// thaw lets stopped nodes go on, and waits until their gossip has finished its work.
func thaw(nodes []*simNode) {
	for _, n := range nodes {
		n.proc.Thaw()
	}
	time.Sleep(5 * time.Second)
}

// Each call of Leave returns when its own context ends.
func TestSimLeaveTwice(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		nodes := s.cluster(3)
		s.fill(100)
		for _, n := range nodes[1:] {
			n.proc.Freeze()
		}
		var wg sync.WaitGroup
		for _, within := range []time.Duration{8 * time.Second, time.Second, 3 * time.Second} {
			wg.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), within)
				defer cancel()
				begin := time.Now()
				err := nodes[0].Leave(ctx)
				if took := time.Since(begin); took > within+time.Millisecond {
					s.errorf("took %v, not %v", took, within)
				}
				if within < 8*time.Second && !errors.Is(err, context.DeadlineExceeded) {
					s.errorf("within %v: %v", within, err)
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
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		n := s.cluster(1)[0]
		loading, end := make(chan struct{}), make(chan struct{})
		c, err := NewCache(n.Node, "loaded", Options[string]{Load: func(context.Context, string) (string, error) {
			close(loading)
			<-end
			return "", nil
		}})
		if err != nil {
			t.Fatal(err)
		}
		var wg sync.WaitGroup
		wg.Go(func() { _, _ = c.Get(context.Background(), "key") })
		<-loading
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		begin := time.Now()
		if err := n.Leave(ctx); err != nil { // there was nothing to hand over
			s.errorf("%v", err)
		}
		if took := time.Since(begin); took > time.Second {
			s.errorf("took %v", took)
		}
		if !errors.Is(n.Ready(), ErrClosed) {
			s.errorf("after Leave: %v", n.Ready())
		}
		close(end)
		wg.Wait()
	})
}
