//go:build long

package membership

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

var wrongSecret = harness.WithSecret(testsecret.New())

func wrongName(c *cluster.Config) { c.Cluster = "blog" }

// servesAtOnce has the wrong secret, and looks for no other node.
func servesAtOnce(c *cluster.Config) {
	wrongSecret(c)
	c.Discover = nil
}

// countFailures runs a deployment with each of -seeds. f returns what went wrong.
func countFailures(t *testing.T, f func(*deployment, *rand.Rand) error) {
	t.Helper()
	runs, failures := cmp.Or(*harness.Seeds, 1), 0
	for i := range runs {
		seed := cmp.Or(*harness.Seed, 1) + i
		deploy(t, seed, func(d *deployment) {
			if err := f(d, rand.New(rand.NewPCG(seed, 0))); err != nil {
				failures++
				t.Errorf("seed %d: %v", seed, err)
			}
		})
	}
	t.Logf("%d of %d runs went wrong", failures, runs)
}

// keepsFailing returns an error unless each start of the pods has failed in time, and has said why.
func keepsFailing(within time.Duration, pods ...*pod) error {
	for _, p := range pods {
		if !p.served().IsZero() || len(p.failed()) == 0 {
			return fmt.Errorf("%s serves, or still starts", p.host.Name())
		}
		for _, f := range p.failed() {
			explains := strings.Contains(f.err.Error(), "another secret") || strings.Contains(f.err.Error(), "belongs to")
			if f.took > within || !explains {
				return fmt.Errorf("%s has failed after %v: %w", p.host.Name(), f.took, f.err)
			}
		}
	}
	return nil
}

func (d *deployment) addWithinASecond(r *rand.Rand, count int, change func(*cluster.Config)) (pods []*pod) {
	for range count {
		pods = append(pods, d.add(time.Duration(r.Int64N(int64(time.Second))), change))
	}
	return pods
}

// The only pod that serves stays ready while a rollout adds pods that it refuses. It wins even if those are a majority.
func TestSimMisconfiguredRollout(t *testing.T) {
	const backsOff = 6 * time.Minute // by then, Kubernetes has reached its longest pause
	noPauses := func(d *deployment) { d.restarts = func(int) time.Duration { return 0 } }
	longWait := func(d *deployment) { d.Change = func(c *cluster.Config) { c.JoinWait = 12 * time.Second } }
	for name, c := range map[string]struct {
		pods              int
		change            func(*cluster.Config)
		prepare           func(*deployment)
		lasts, failWithin time.Duration
	}{
		"one pod":          {1, wrongSecret, nil, backsOff, 3 * time.Second},
		"two pods":         {2, wrongSecret, nil, backsOff, 8 * time.Second},
		"five pods":        {5, wrongSecret, nil, 30 * time.Second, 8 * time.Second},
		"another name":     {1, wrongName, nil, time.Minute, 3 * time.Second},
		"no pauses":        {2, wrongSecret, noPauses, 30 * time.Second, 8 * time.Second},
		"a silent address": {2, wrongSecret, (*deployment).addSilent, time.Minute, 8 * time.Second},
		"a long JoinWait":  {2, wrongSecret, longWait, time.Minute, 18 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			countFailures(t, func(d *deployment, r *rand.Rand) error {
				if c.prepare != nil {
					c.prepare(d)
				}
				old := d.serving(nil)
				time.Sleep(harness.Between(r, 30*time.Second, time.Minute))
				wrong := d.addWithinASecond(r, c.pods, c.change)
				if unready := old.unreadyDuring(c.lasts); unready > 0 {
					return fmt.Errorf("the old pod was not ready for %v", unready)
				}
				return keepsFailing(c.failWithin, wrong...)
			})
		})
	}
}

// outlasts returns an error unless the right pods serve at their first start, as one cluster. They may begin only while
// no wrong pod runs, and must do so soon.
func outlasts(right, wrong []*pod) error {
	const soon = 8 * time.Second
	time.Sleep(25 * time.Second)
	for _, p := range right {
		if failed := p.failed(); len(failed) > 0 {
			return fmt.Errorf("a right pod has failed %d times, and now says %v: %w", len(failed), p.ready(), failed[0].err)
		}
		if err := p.ready(); err != nil {
			return err
		}
		if members := len(p.node.Members()); members != len(right) {
			return fmt.Errorf("%s has %d members", p.host.Name(), members)
		}
	}
	if err := keepsFailing(8*time.Second, wrong...); err != nil {
		return err
	}
	for _, p := range right {
		failed := wrong[0].failed() // the first long pause follows its second start
		if p.served().Before(failed[0].at) || p.served().After(failed[1].at.Add(soon)) {
			return fmt.Errorf("a right pod serves %v after the first failure of a wrong one", p.served().Sub(failed[0].at))
		}
	}
	return nil
}

// All pods start within a second, and a minority is misconfigured.
func TestSimMisconfiguredColdStart(t *testing.T) {
	for _, c := range []struct{ right, wrong int }{{2, 1}, {4, 1}, {3, 2}} {
		t.Run(fmt.Sprint(c.right, " against ", c.wrong), func(t *testing.T) {
			countFailures(t, func(d *deployment, r *rand.Rand) error {
				return outlasts(d.addWithinASecond(r, c.right, nil), d.addWithinASecond(r, c.wrong, wrongSecret))
			})
		})
	}
	t.Run("a silent address", func(t *testing.T) {
		countFailures(t, func(d *deployment, r *rand.Rand) error {
			d.addSilent()
			return outlasts(d.addWithinASecond(r, 2, nil), d.addWithinASecond(r, 1, wrongSecret))
		})
	})
	t.Run("the wrong pod is first", func(t *testing.T) {
		countFailures(t, func(d *deployment, _ *rand.Rand) error {
			const late = 990 * time.Millisecond
			return outlasts([]*pod{d.add(late, nil), d.add(late, nil)}, []*pod{d.add(0, wrongName)})
		})
	})
}

// A refuser with two addresses, as with IPv4 and IPv6, is one against two.
func TestSimMisconfiguredPodCountsOnce(t *testing.T) {
	deploy(t, 1, func(d *deployment) {
		wrong := d.add(0, wrongSecret)
		alias := through(d.Host().Addr()+harness.SimPort, wrong.addr)
		if err := outlasts([]*pod{d.add(0, alias), d.add(0, alias)}, []*pod{wrong}); err != nil {
			t.Error(err)
		}
	})
}

// Without a majority, nobody waits.
func TestSimMisconfiguredTie(t *testing.T) {
	for _, each := range []int{1, 2} {
		deploy(t, 1, func(d *deployment) {
			d.restarts = func(int) time.Duration { return time.Hour }
			var pods []*pod
			for range each {
				pods = append(pods, d.add(0, nil), d.add(0, wrongSecret))
			}
			time.Sleep(10 * time.Second)
			if err := keepsFailing(3*time.Second, pods...); err != nil {
				t.Errorf("%d against %d: %v", each, each, err)
			}
		})
	}
}

// Whatever their numbers and times are, two groups that find each other never both serve.
func TestSimMisconfiguredGroupsExcludeEachOther(t *testing.T) {
	countFailures(t, func(d *deployment, r *rand.Rand) error {
		var groups [2][]*pod
		for i, change := range []func(*cluster.Config){nil, wrongSecret} {
			for range 1 + r.IntN(3) {
				groups[i] = append(groups[i], d.add(time.Duration(r.Int64N(int64(4*time.Second))), change))
			}
		}
		time.Sleep(45 * time.Second)
		var serving [2]int
		for i, group := range groups {
			for _, p := range group {
				if !p.served().IsZero() {
					serving[i]++
				}
			}
		}
		if serving[0] > 0 && serving[1] > 0 {
			return fmt.Errorf("%d and %d pods serve", serving[0], serving[1])
		}
		return nil
	})
}

// noticesWithin has a pause until the first search, the time for which a refusal must last, and another pause.
const noticesWithin = (15 + 10 + 15) * time.Second

// expectNotice checks that a lone pod warns of a refusal as soon as it meets one, and then turns unready for good.
func expectNotice(p *pod, since time.Time) error {
	time.Sleep(time.Until(since.Add(16 * time.Second)))
	if p.log.Count("WARN", "a seed cannot be used", "another secret") == 0 {
		return fmt.Errorf("%s has not warned:\n%s", p.host.Name(), &p.log)
	}
	time.Sleep(time.Until(since.Add(noticesWithin)))
	if err := p.ready(); err == nil || !strings.Contains(err.Error(), "refused this node: another secret") {
		return fmt.Errorf("after %v, %s says %v", noticesWithin, p.host.Name(), err)
	}
	if ready := time.Minute - p.unreadyDuring(time.Minute); ready > 0 {
		return fmt.Errorf("%s was ready again for %v", p.host.Name(), ready)
	}
	return nil
}

func TestSimLoneServersNoticeEachOther(t *testing.T) {
	countFailures(t, func(d *deployment, r *rand.Rand) error {
		var finds atomic.Bool
		hide := hiding(&finds)
		a := d.serving(hide)
		b := d.serving(func(c *cluster.Config) {
			wrongSecret(c)
			hide(c)
		})
		time.Sleep(harness.Between(r, 30*time.Second, time.Minute))
		finds.Store(true)
		since, other := time.Now(), make(chan error)
		go func() { other <- expectNotice(b, since) }() // ends with its checks
		return cmp.Or(expectNotice(a, since), <-other)
	})
}

// A wrong pod finds the others too late, and starts alone. Logouts miss it for as long as it is ready.
func TestSimMisconfiguredPodThatStartedAlone(t *testing.T) {
	for _, late := range []time.Duration{3 * time.Second, 6 * time.Second} {
		t.Run(late.String(), func(t *testing.T) {
			countFailures(t, func(d *deployment, _ *rand.Rand) error {
				right := []*pod{d.serving(nil), d.serving(nil)}
				var finds atomic.Bool
				time.AfterFunc(late, func() { finds.Store(true) })
				wrong := d.serving(func(c *cluster.Config) {
					wrongSecret(c)
					hiding(&finds)(c)
				})
				if ready := time.Minute - wrong.unreadyDuring(time.Minute); ready >= 5*time.Second {
					return fmt.Errorf("the wrong pod was ready for %v", ready)
				}
				return cmp.Or(right[0].ready(), right[1].ready())
			})
		})
	}
}

// A pod that has only just started believes a wrong one too, but not its later starts.
func TestSimNewPodOutlastsAMisconfiguredOne(t *testing.T) {
	countFailures(t, func(d *deployment, r *rand.Rand) error {
		right := d.serving(nil)
		wrong := d.add(harness.Between(r, time.Millisecond, 5*time.Second), wrongSecret)
		time.Sleep(10 * time.Second)
		if unready := right.unreadyDuring(time.Minute); unready > 0 {
			return fmt.Errorf("the right pod was not ready for another %v", unready)
		}
		return keepsFailing(3*time.Second, wrong)
	})
}

// A pod that is never to start alone may still be the last one.
func TestSimLastPodWithEndlessJoinWaitIsReady(t *testing.T) {
	deploy(t, 1, func(d *deployment) {
		first := d.serving(nil)
		last := d.serving(func(c *cluster.Config) { c.JoinWait = math.MaxInt64 })
		if err := first.node.Leave(d.life); err != nil {
			t.Error(err)
		}
		if unready := last.unreadyDuring(time.Minute); unready > 0 {
			t.Errorf("the last pod was not ready for %v: %v", unready, last.ready())
		}
	})
}

// Two groups that already serve keep running, and each of their nodes warns.
func TestSimServingGroupsWarnOfEachOther(t *testing.T) {
	deploy(t, 1, func(d *deployment) {
		right := []*pod{d.serving(nil), d.serving(nil)}
		first := d.serving(servesAtOnce)
		second := d.serving(wrongSecret)
		time.Sleep(16 * time.Second)
		for _, p := range append(right, first, second) {
			if p.ready() != nil || p.log.Count("WARN", "another secret") == 0 {
				t.Errorf("%s says %v, and logs\n%s", p.host.Name(), p.ready(), &p.log)
			}
		}
	})
}

// redirect changes the addresses that gossip dials.
type redirect struct {
	memberlist.Transport
	to func(addr string) string
}

func (r redirect) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return r.Transport.DialTimeout(r.to(addr), timeout)
}

// through adds a seed to Join, which leads to the address that pick returns.
func through(balancer string, pick func() string) func(*cluster.Config) {
	to := func(addr string) string {
		if addr == balancer {
			return pick()
		}
		return addr
	}
	return func(c *cluster.Config) {
		env := harness.Env(c)
		open := env.Transport
		env.Transport = func(bind string) (memberlist.Transport, error) {
			network, err := open(bind)
			return redirect{network, to}, err
		}
		c.Join = append(c.Join, balancer)
	}
}

func onlyThrough(balancer string, pick func() string) func(*cluster.Config) {
	return func(c *cluster.Config) {
		through(balancer, pick)(c)
		c.Discover = nil
	}
}

// A refusal lasts even if several nodes take turns at the address.
func TestSimRefusalBehindALoadBalancer(t *testing.T) {
	deploy(t, 1, func(d *deployment) {
		others := []*pod{d.serving(servesAtOnce), d.serving(servesAtOnce), d.serving(servesAtOnce)}
		balancer := d.Host().Addr() + harness.SimPort
		var balances atomic.Bool
		var turn atomic.Int64
		lone := d.serving(onlyThrough(balancer, func() string {
			if !balances.Load() {
				return balancer
			}
			return others[turn.Add(1)%3].addr()
		}))
		balances.Store(true)
		time.Sleep(time.Minute)
		if ready := time.Minute - lone.unreadyDuring(time.Minute); ready > 0 {
			t.Errorf("the lone pod was ready for %v", ready)
		}
	})
}

// A node without the secret can claim to be a new process at each attempt. That never lets a majority start beside it,
// and does not make a node that serves search more often.
func TestSimRefuserThatIsAlwaysNew(t *testing.T) {
	deploy(t, 1, func(d *deployment) {
		d.restarts = func(int) time.Duration { return time.Hour }
		balancer := d.Host().Addr() + harness.SimPort
		var refuses atomic.Bool
		var attempts atomic.Int64
		strangers := d.Host()
		pick := func() string {
			if !refuses.Load() {
				return balancer
			}
			addr := fmt.Sprint(strangers.Addr(), ":", 10000+attempts.Add(1))
			d.runStranger(strangers, addr)
			return addr
		}
		lone := d.serving(onlyThrough(balancer, pick))
		time.Sleep(time.Minute)
		refuses.Store(true)
		time.Sleep(5 * time.Minute)
		if most := int64(5*time.Minute/(7500*time.Millisecond)) + 1; attempts.Load() > most {
			t.Errorf("the lone pod has made %d attempts, and makes up to %d at a silent address", attempts.Load(), most)
		}
		if lone.log.Count("WARN", "another secret") == 0 {
			t.Errorf("the lone pod has not warned:\n%s", &lone.log)
		}

		first := d.add(0, onlyThrough(balancer, pick))
		second := d.add(0, func(c *cluster.Config) {
			onlyThrough(balancer, pick)(c)
			c.Join = append(c.Join, first.addr())
		})
		time.Sleep(time.Minute)
		if err := keepsFailing(node.StartFor, first, second); err != nil {
			t.Error(err)
		}
	})
}

// runStranger runs the gossip of another cluster for a second.
func (d *deployment) runStranger(h *simnet.Host, addr string) {
	g, err := gossip.Start(gossip.Config{
		ID: "stranger", Bind: addr, Label: peers.Label(""), Keys: [][]byte{bytes.Repeat([]byte{1}, 32)},
		Transport: h.Process().ForMemberlist, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		d.T.Error(err)
		return
	}
	time.AfterFunc(time.Second, func() { _ = g.Close() })
	d.T.Cleanup(func() { _ = g.Close() })
}

// hiding lets Discover return nothing until finds is set.
func hiding(finds *atomic.Bool) func(*cluster.Config) {
	return func(c *cluster.Config) {
		discover := c.Discover
		c.Discover = func(ctx context.Context, self string) ([]string, error) {
			if !finds.Load() {
				return nil, nil
			}
			return discover(ctx, self)
		}
	}
}
