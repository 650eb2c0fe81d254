//go:build long

package membership

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// deployment starts pods, and starts them again if they fail. Each pod discovers all that were added.
type deployment struct {
	*harness.Simulation
	life     context.Context
	restarts func(failures int) time.Duration // the pause before the next start
	running  sync.WaitGroup                   // a goroutine for each pod, until it serves or life ends

	mu   sync.Mutex // guards pods
	pods []*pod
}

type pod struct {
	host *simnet.Host
	log  harness.NodeLog

	mu       sync.Mutex // guards what follows
	node     *cluster.Node
	servedAt time.Time
	failures []failedStart
}

type failedStart struct {
	err  error
	took time.Duration
	at   time.Time
}

func deploy(t *testing.T, seed uint64, f func(*deployment)) {
	t.Helper()
	harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
		s.Secret, s.Quiet = harness.TestSecret, true
		life, end := context.WithCancel(context.Background())
		d := &deployment{Simulation: s, life: life, restarts: harness.RestartPause}
		defer d.running.Wait()
		defer end()
		f(d)
	})
}

// add starts a pod after a delay. change may be nil.
func (d *deployment) add(delay time.Duration, change func(*cluster.Config)) *pod {
	p := &pod{host: d.Host()}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pods = append(d.pods, p)
	d.running.Go(func() {
		harness.Supervise(d.life, delay, d.restarts, func() error { return d.start(p, change) })
	})
	return p
}

// addSilent adds the address of a host that answers nothing.
func (d *deployment) addSilent() {
	p := &pod{host: d.Host()}
	p.host.Crash()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pods = append(d.pods, p)
}

// start runs one process until it serves or fails.
func (d *deployment) start(p *pod, change func(*cluster.Config)) error {
	process, begun := p.host.Process(), time.Now()
	cfg := d.Config(p.host.Name(), p.host, process, nil)
	cfg.Discover, cfg.Logger = d.discover, p.log.Logger()
	if change != nil {
		change(&cfg)
	}
	n, err := cluster.Start(d.life, cfg)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		process.Kill()
		p.failures = append(p.failures, failedStart{err, time.Since(begun), time.Now()})
		return err
	}
	p.node, p.servedAt = n, time.Now()
	d.Use(&harness.SimNode{Node: n, Host: p.host, Proc: process})
	return nil
}

func (d *deployment) discover(context.Context, string) (addrs []string, _ error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range d.pods {
		addrs = append(addrs, p.addr())
	}
	return addrs, nil
}

// serving adds a pod, and waits until it serves.
func (d *deployment) serving(change func(*cluster.Config)) *pod {
	d.T.Helper()
	p := d.add(0, change)
	harness.Eventually(d.T, "the pod serves", func() bool { return !p.served().IsZero() })
	return p
}

func (p *pod) addr() string { return p.host.Addr() + harness.SimPort }

func (p *pod) failed() []failedStart {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.failures)
}

// served returns when the pod began to serve, or zero.
func (p *pod) served() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.servedAt
}

func (p *pod) ready() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.node == nil {
		return fmt.Errorf("%s has not started", p.host.Name())
	}
	return p.node.Ready()
}

// unreadyDuring probes a pod for a time, and returns for how much of it the pod was not ready.
func (p *pod) unreadyDuring(d time.Duration) (unready time.Duration) {
	const every = 100 * time.Millisecond
	for range d / every {
		time.Sleep(every)
		if p.ready() != nil {
			unready += every
		}
	}
	return unready
}
