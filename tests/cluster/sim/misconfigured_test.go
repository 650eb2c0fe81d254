package sim

import (
	"fmt"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

// misconfigure starts nodes that agree with each other, but not with the cluster. They are restarted as by Kubernetes
// until the run ends. No other step affects them, and they excuse nothing.
func (w *world) misconfigure(s step) {
	if !w.with("discover") {
		w.fail("a step fits its plan", "%s: it needs the feature discover", s.text)
		return
	}
	change := harness.WithSecret(testsecret.New())
	if s.has("cluster-name") {
		change = func(c *cluster.Config) { c.Cluster = "other" }
	}
	for _, name := range s.hosts {
		var h *simnet.Host
		w.locked(func() {
			h = w.Net.Host(name, w.newAddress())
			w.outsiders = append(w.outsiders, h.Addr()+harness.SimPort)
		})
		w.tasks.Go(func() {
			harness.Supervise(w.life, s.time, harness.RestartPause, func() error { return w.startOutsider(h, change) })
		})
	}
}

func (w *world) startOutsider(h *simnet.Host, change func(*cluster.Config)) error {
	p := &process{host: &host{Host: h}, proc: h.Process()}
	defer p.proc.Kill()
	c := w.configOf(p)
	harness.Env(&c).JoinsLater = false
	change(&c)
	n, err := cluster.Start(w.life, c)
	if err != nil {
		w.say("%v has not started: %v", p, err)
		return err
	}
	w.fail("a misconfigured node does not serve", "%v serves at %v", p, w.now())
	_ = n.Close() // the run has failed already
	return nil
}

func (w *world) staysReady(s step) error {
	var err error
	isUnready := func() bool {
		err = w.allReady()
		return err != nil
	}
	begun := w.now()
	if await(s.time, isUnready) {
		return fmt.Errorf("after %v, %w", w.now()-begun, err)
	}
	return nil
}
