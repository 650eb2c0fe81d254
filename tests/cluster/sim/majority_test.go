package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/internal/timing"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

// endFaults hides a cluster that only works again because all its faults are over. So the step "heal majority" is a second
// ending, like the liveness mode of TigerBeetle's simulator. It heals only a majority of the replicas that the plan intends,
// whatever the nodes believe. The other faults last, and nobody replaces or delists a member.

const majorityServes = "a healthy majority serves"

// These are the cases in which docs/guarantees.md lets a healthy majority stop. Each has the words that it has there.
const (
	tooFewCount  = "Too few of them count"
	belowFence   = "They are fewer than `Fence`"
	slowMember   = "Another member is heard, but slow"
	comesAndGoes = "Another member comes and goes"
	noRelay      = "Two members that they hear cannot reach each other"
	hangingSeed  = "They all start while the last old member hangs"
	besideGossip = "Another member answers only gossip, and is not dropped"
	waitsForDir  = "They wait for a data directory"
)

// harmlessTrip is the longest round trip with which calls must keep even a short deadline.
const harmlessTrip = 200 * time.Millisecond

const (
	heavyLoss         = 0.2
	longestUsableTrip = 3 * time.Second
)

// An ending is what one step "heal majority" has shown.
type ending struct {
	excuses []string
	err     error // nil if every call has succeeded
}

func (w *world) healMajority(s step) error {
	w.halts.Add(1)
	time.Sleep(time.Microsecond) // a deploy that has just begun takes its first step
	majority := w.chooseMajority(s.hosts)
	w.say("only %v are healed", majority)
	w.healOnly(majority)
	w.revealMTU()

	deadline := w.now() + w.patienceOrDefault() + healsWithin
	time.Sleep(busyFor)
	w.dismissCallers()
	for ; w.now() < deadline; time.Sleep(time.Second) {
		for _, p := range w.all(func(p *process) bool { return p.state == failed && majority.runs(p) }) {
			w.start(p.host, false)
		}
	}

	e := ending{excuses: w.excusesOf(majority), err: w.probeMajority(majority)}
	if e.err == nil {
		e.err = w.runWorkloadsAt(majority)
		if e.err != nil && w.delaysSomeCalls() && !slices.Contains(e.excuses, slowMember) {
			e.excuses = append(e.excuses, slowMember)
		}
	}
	w.endings = append(w.endings, e)
	w.say("the majority has the excuses %q, and the error %v", e.excuses, e.err)
	if e.err != nil && len(e.excuses) == 0 {
		w.fail(majorityServes, "%v%s", e.err, w.describeTables())
	}
	w.resumeCallers()
	return nil
}

func (s step) healsMajority() bool { return s.verb == "heal" && s.has("majority") }

func (c *settings) patienceOrDefault() time.Duration {
	return max(cmp.Or(c.patience, cluster.DefaultPatience), 0)
}

// hostSet has the names of hosts.
type hostSet []string

func (s hostSet) has(name string) bool { return slices.Contains(s, name) }

// runs reports whether p is the last process of one of the hosts. The caller holds world.mu.
func (s hostSet) runs(p *process) bool { return s.has(p.host.Name()) && p.host.last == p }

// intended returns the hosts on which the plan wants a member: all that it has started, unless it has shut them down for good.
func (w *world) intended() (hosts hostSet) {
	for _, p := range w.all(func(p *process) bool { return p.host.last == p && !p.host.client && !p.isRetired }) {
		hosts = append(hosts, p.host.Name())
	}
	slices.Sort(hosts)
	return hosts
}

// chooseMajority checks the hosts of a step, or draws as few as are enough. With Fence, that many are.
func (w *world) chooseMajority(named hostSet) hostSet {
	intended := w.intended()
	least := len(intended)/2 + 1
	if len(named) > 0 {
		isUnknown := func(name string) bool { return !intended.has(name) }
		if len(named) < min(least, cmp.Or(w.fence, least)) || slices.ContainsFunc(named, isUnknown) {
			panic(misfit(fmt.Sprintf("these are no majority of %v", intended)))
		}
		return named
	}
	r := w.randomFor("majority")
	r.Shuffle(len(intended), func(i, j int) { intended[i], intended[j] = intended[j], intended[i] })
	if r.IntN(3) > 0 { // otherwise few faults would last
		slices.SortStableFunc(intended, func(a, b string) int { return w.troubleOf(a) - w.troubleOf(b) })
	}
	return intended[:min(cmp.Or(w.fence, least), len(intended))]
}

// troubleOf counts the faults that name a host. A process that has only crashed has none, because it is simply restarted.
func (w *world) troubleOf(name string) (count int) {
	h := w.host(name, false)
	w.mu.Lock()
	defer w.mu.Unlock()
	if h.unpowered != nil || h.last.pause != nil {
		count++
	}
	for _, f := range w.linkFaults {
		if slices.Contains(f.hosts, name) {
			count++
		}
	}
	return count
}

// healOnly ends the faults between the hosts, and lets a member run on each. One that has ended restarts at its address.
func (w *world) healOnly(hosts hostSet) {
	w.healLinksAmong(hosts)
	w.locked(func() {
		for _, p := range w.processes {
			if hosts.runs(p) {
				p.lookup = nil
			}
		}
	})
	for _, p := range w.runningOn(hosts...) {
		w.resume(p)
	}
	for _, name := range hosts {
		w.start(w.host(name, false), false)
	}
	w.stir()
}

// revealMTU lets each member write long values. Until it sends one, a connection works despite a wrong MTU, so the fault
// would otherwise begin at any later time.
func (w *world) revealMTU() {
	if !w.hasWrongMTU() {
		return
	}
	for _, p := range w.all(func(p *process) bool { return p.state == serving && p.pause == nil }) {
		c := openBytes(p, "long-values", cluster.Options[[]byte]{})
		for i := range 32 {
			w.tasks.Go(func() { _ = c.Set(w.life, fmt.Sprint(i), make([]byte, 2000)) })
		}
	}
}

func (w *world) hasWrongMTU() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.linkFaults, func(f *linkFault) bool { return f.limitsPackets })
}

// excusesOf lists the cases that apply to a majority now. It knows only the faults, and not what the nodes make of them.
func (w *world) excusesOf(majority hostSet) (excuses []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.fence == 0 && !w.isImpatient() && !w.census.promises(majority) {
		excuses = append(excuses, tooFewCount)
	}
	if len(majority) < w.fence {
		excuses = append(excuses, belowFence)
	}
	if w.anyRoute(w.isTooSlow) {
		excuses = append(excuses, slowMember)
	}
	isStarved := func(p *process) bool { return p.isAwakeMember() && p.pause != nil && w.reaches(p, majority) }
	if w.anyRoute(func(r route) bool { return r.flaps }) || slices.ContainsFunc(w.processes, isStarved) {
		excuses = append(excuses, comesAndGoes)
	}
	if w.lacksRelay(majority) {
		excuses = append(excuses, noRelay)
	}
	if w.findsOnlyPaused(majority) {
		excuses = append(excuses, hangingSeed)
	}
	if w.waitsBesideGossip(majority) {
		excuses = append(excuses, besideGossip)
	}
	if slices.ContainsFunc(w.processes, func(p *process) bool { return majority.runs(p) && w.mayAwaitData(p) }) {
		excuses = append(excuses, waitsForDir)
	}
	return excuses
}

// isTooSlow reports whether calls over a route may fail even with the default deadlines. With a heavy loss, TCP's
// retransmissions take seconds. And whatever Failover is, a sudden long delay outlasts wire.MaxSilence, and ends the connections.
func (w *world) isTooSlow(r route) bool {
	return 2*r.longestTrip >= w.times().Failover || r.loss >= heavyLoss || r.longestTrip > longestUsableTrip
}

// anyRoute reports whether two members that may hear each other have such a route. The caller holds mu.
func (w *world) anyRoute(is func(route) bool) bool {
	for _, p := range w.processes {
		for _, o := range w.processes {
			r := w.routeBetween(p.host.Name(), o.host.Name())
			if p.isAwakeMember() && o.isAwakeMember() && !r.isCut && is(r) {
				return true
			}
		}
	}
	return false
}

// reaches is called with mu held.
func (w *world) reaches(p *process, hosts hostSet) bool {
	return slices.ContainsFunc(hosts, func(name string) bool { return !w.routeBetween(p.host.Name(), name).isCut })
}

// lacksRelay reports whether two members reach the majority but not each other, and no third has a quick link to both.
// The caller holds mu.
func (w *world) lacksRelay(majority hostSet) bool {
	heard := slices.DeleteFunc(slices.Clone(w.processes), func(p *process) bool { return !p.isAwakeMember() || !w.reaches(p, majority) })
	isQuick := func(a, b *process) bool {
		r := w.routeBetween(a.host.Name(), b.host.Name())
		return r.isSound && r.longestTrip+w.roundTrip() < timing.LeastDial/2
	}
	for _, p := range heard {
		for _, q := range heard {
			relays := func(o *process) bool { return isQuick(p, o) && isQuick(o, q) }
			if w.routeBetween(p.host.Name(), q.host.Name()).isCut && !slices.ContainsFunc(heard, relays) {
				return true
			}
		}
	}
	return false
}

// findsOnlyPaused reports whether the majority reaches a paused process, and no member that could admit it. The caller holds mu.
func (w *world) findsOnlyPaused(majority hostSet) bool {
	isPaused := func(p *process) bool { return p.runs() && !p.host.client && p.pause != nil && w.reaches(p, majority) }
	admits := func(p *process) bool {
		return p.runs() && p.hasArrived.Load() && p.pause == nil && w.reaches(p, majority)
	}
	return slices.ContainsFunc(w.processes, isPaused) && !slices.ContainsFunc(w.processes, admits)
}

// waitsBesideGossip reports whether only gossip connects a member of the majority with another member, and it may wait for that
// one: because it has no patience, or because it has started since, beside a second fault. The caller holds mu.
func (w *world) waitsBesideGossip(majority hostSet) bool {
	for _, f := range w.linkFaults {
		isBehind := func(p *process) bool {
			return majority.runs(p) && slices.ContainsFunc(w.processes, func(o *process) bool {
				var l simnet.Link
				f.apply(p.host.Name(), o.host.Name(), &l)
				f.apply(o.host.Name(), p.host.Name(), &l)
				return o.isAwakeMember() && (l.Filter != simnet.NoStreams || l.MTU > 0)
			})
		}
		isSecondFault := func(i *incident) bool {
			return i != f.incident && i.kind&(networkFault|pause|memberFailed|noQuorum|noMember) != 0 && i.To >= f.From
		}
		mayWait := func(p *process) bool {
			return isBehind(p) && (w.isImpatient() || p.listed.From >= f.From && slices.ContainsFunc(w.incidents, isSecondFault))
		}
		if slices.ContainsFunc(w.processes, mayWait) {
			return true
		}
	}
	return false
}

// mayAwaitData reports whether a process has started less than DataWait ago, when no member served. The caller holds mu.
func (w *world) mayAwaitData(p *process) bool {
	followsStop := slices.ContainsFunc(w.incidents, func(i *incident) bool { return i.kind == noMember && i.To >= p.listed.From })
	return w.with("disk") && followsStop && w.now() < p.listed.From+w.dataWait
}

// probeMajority returns an error unless calls with the default deadlines succeed on each host.
func (w *world) probeMajority(majority hostSet) error {
	for _, p := range w.all(majority.runs) {
		if w.stateOf(p) != serving {
			return fmt.Errorf("%v has not started", p)
		}
		if err := w.probeCalls(p); err != nil {
			return fmt.Errorf("on %v, %w", p, err)
		}
	}
	return nil
}

// delaysSomeCalls reports whether a link is too poor for the workloads, most of which give a call only one second.
func (w *world) delaysSomeCalls() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.anyRoute(func(r route) bool { return r.loss > 0 || r.longestTrip > harmlessTrip })
}

// runWorkloadsAt lets the callers use only the majority for a while, and returns the first of their calls that has failed.
func (w *world) runWorkloadsAt(majority hostSet) error {
	shun := func(on bool) {
		w.locked(func() {
			for _, p := range w.processes {
				p.isShunned = on && !majority.runs(p)
			}
		})
	}
	shun(true)
	defer shun(false)
	begun := w.now()
	callers := w.startCallers()
	time.Sleep(time.Second)
	callers.dismiss()
	callers.running.Wait()

	w.mu.Lock()
	defer w.mu.Unlock()
	isShunned := func(p *process) bool { return p.isShunned }
	for _, c := range w.claims {
		if c.wrong != "" && c.what == callsSucceed && c.From >= begun && !slices.ContainsFunc(c.used, isShunned) {
			return errors.New(c.String())
		}
	}
	return nil
}

// probeCalls writes and reads keys of all owners, and makes a change, whatever the workloads are.
func (w *world) probeCalls(p *process) error {
	if err := p.Ready(); err != nil {
		return err
	}
	c := harness.Patient(openBytes(p, "majority-probe", cluster.Options[[]byte]{}), 0)
	err := w.inParallel(32, func(_ *story, i int) error {
		key := fmt.Sprint(p, i)
		if err := c.Set(w.life, key, nil); err != nil {
			return fmt.Errorf("a Set fails: %w", err)
		}
		if _, err := c.Get(w.life, key); err != nil && !cluster.IsMiss(err) {
			return fmt.Errorf("a Get fails: %w", err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	load := func(context.Context, string) (int, error) { return 0, nil }
	rows := must(local.New(p.Node, "majority-rows", local.Options[string, int]{Load: load}))
	if err := p.Change(w.life, func(context.Context) error { return nil }, rows.ForKeys(p.Name())); err != nil {
		return fmt.Errorf("a Change fails: %w", err)
	}
	return nil
}

func (e ending) String() string {
	result := "serves"
	if e.err != nil {
		result = "stops"
	}
	return fmt.Sprintf("the majority %s (%s)", result, cmp.Or(strings.Join(e.excuses, "; "), "no excuse"))
}
