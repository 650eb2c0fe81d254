package node_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// faultSeeds is how many seeds TestSim runs without -seeds.
const faultSeeds = 4

// smallMemory is about the least that a store accepts if values have up to smallValue bytes.
// Even a short plan fills it, so entries are evicted.
const (
	smallMemory = 18 << 10
	smallValue  = 256
)

// A plan is what a seed determines: the cluster, and which faults happen when.
type plan struct {
	nodes    int // at the start
	most     int // with those that join later
	backups  int
	fence    int // 0: none
	zones    int // 0: none
	near     time.Duration
	memory   int64 // of each node
	secret   bool
	uneven   bool // some links are up to a hundred times slower than others
	together bool // the first nodes start at the same instant
	skewed   bool // wall clocks are wrong, drift and jump
	padded   bool // values have up to 30 KiB
	clients  int
	bursts   int // times at which all clients make calls
	lasts    time.Duration
	faults   []fault
	extras
}

type faultKind uint8

const (
	faultCrash  faultKind = iota // a process or a host crashes, and is started again
	faultLeave                   // a node leaves, and is started again
	faultJoin                    // one or two new nodes join
	faultFreeze                  // a process is stopped for a while
	faultSplit                   // some nodes are cut off from the others
	faultFlap                    // the same, again and again
	faultReset                   // all connections between two hosts are reset, several times
	faultLoss                    // all links lose packets
	faultSlow                    // all links of a host are slow
	faultClock                   // a wall clock jumps
	faultKinds                   // how many there are that drawFaults knows
	faultLink                    // two nodes cannot reach each other, and the others reach both
)

// fault is something that happens to the cluster. It ends after a while, or with the plan.
type fault struct {
	kind   faultKind
	at     time.Duration // from the first fault on
	lasts  time.Duration
	nodes  []int // one or two nodes, or one side of a split
	cut    sim.Cut
	oneWay uint8         // cutBoth, cutSent or cutReceived
	every  time.Duration // of what happens again and again
	power  bool          // the host loses its power: connections end without a word
	moved  bool          // the node comes back with another address
	never  bool          // it does not come back
	loss   float64
	link   sim.Link // what is added
	ahead  time.Duration
}

// The directions in which a side is cut off.
const (
	cutBoth = iota
	cutSent
	cutReceived
)

func nodeName(i int) string { return fmt.Sprint("n", i+1) }

func (k *fault) String() string {
	var list []string
	for _, i := range k.nodes {
		list = append(list, nodeName(i))
	}
	names := strings.Join(list, ", ")
	way := [...]string{cutBoth: "in both directions", cutSent: "for what they send", cutReceived: "for what they receive"}[k.oneWay]
	cut := map[sim.Cut]string{sim.Refuse: "connections are refused", sim.BlackHole: "packets are dropped"}[k.cut]
	back := fmt.Sprintf(", and comes back after %v", k.lasts)
	switch {
	case k.never:
		back = ", and does not come back"
	case k.moved:
		back = fmt.Sprintf(", and comes back with another address after %v", k.lasts)
	}
	s := ""
	switch k.kind {
	case faultCrash:
		s = map[bool]string{true: "the host of " + names + " loses its power", false: names + " is killed"}[k.power] + back
	case faultLeave:
		s = names + " leaves" + back
	case faultJoin:
		s = names + map[bool]string{true: " join, 7 ms apart", false: " joins"}[len(k.nodes) > 1]
	case faultFreeze:
		s = fmt.Sprintf("%s is frozen for %v", names, k.lasts)
	case faultSplit:
		s = fmt.Sprintf("%s: cut off from the others for %v, %s %s", names, k.lasts, cut, way)
	case faultFlap:
		s = fmt.Sprintf("%s: cut off from the others and connected again every %v for %v, %s %s", names, k.every, k.lasts, cut, way)
	case faultLink:
		s = fmt.Sprintf("%s cannot reach each other for %v, %s", names, k.lasts, cut)
	case faultReset:
		s = fmt.Sprintf("connections between %s are reset every %v for %v", names, k.every, k.lasts)
	case faultLoss:
		s = fmt.Sprintf("all links lose %.0f%% of packets for %v", 100*k.loss, k.lasts)
	case faultSlow:
		s = fmt.Sprintf("all links of %s are slow for %v: latency +%v, jitter +%v, %d bytes a second", names, k.lasts, k.link.Latency, k.link.Jitter, k.link.Bandwidth)
	case faultClock:
		s = fmt.Sprintf("the wall clock of %s jumps by %v and back, every %v for %v", names, k.ahead, k.every, k.lasts)
	}
	return fmt.Sprintf("at %v %s", k.at, s)
}

func (p *plan) String() string {
	s := fmt.Sprintf("%d nodes in %d zones with %d backups and a fence of %d, near copies for %v, %d KiB; secret %v, uneven links %v, wrong clocks %v, long values %v; starting %s; %v; %d callers, %d bursts of calls, %v of faults:",
		p.nodes, p.zones, p.backups, p.fence, p.near, p.memory>>10, p.secret, p.uneven, p.skewed, p.padded,
		map[bool]string{true: "all together", false: "one by one"}[p.together], p.extras, p.clients, p.bursts, p.lasts)
	for i := range p.faults {
		s += "\n  " + p.faults[i].String()
	}
	return s
}

func newPlan(seed uint64) *plan {
	r := rand.New(rand.NewPCG(seed, 11))
	p := &plan{
		nodes:    []int{1, 2, 2, 3, 3, 3, 4, 4, 5, 5, 6, 7, 9}[r.IntN(13)],
		backups:  r.IntN(3), // drawBackups may give it more
		near:     []time.Duration{-1, 100 * time.Millisecond, time.Second, 0}[r.IntN(4)],
		memory:   64 << 20,
		secret:   harness.OneIn(r, 8),
		uneven:   harness.OneIn(r, 3),
		together: harness.OneIn(r, 3),
		skewed:   harness.OneIn(r, 2),
		padded:   harness.OneIn(r, 6),
		clients:  2 + r.IntN(4),
	}
	p.lasts = harness.Between(r, 15*time.Second, time.Minute)
	switch r.IntN(16) {
	case 0:
		p.lasts = harness.Between(r, 4*time.Minute, 11*time.Minute)
	case 1, 2, 3:
		p.lasts = harness.Between(r, time.Minute, 3*time.Minute)
	}
	if *harness.For > 0 {
		p.lasts = *harness.For
	}
	if harness.OneIn(r, 8) && !p.padded {
		p.memory = smallMemory
	}
	if harness.OneIn(r, 50) {
		p.nodes, p.lasts, p.near = 30, min(p.lasts, 40*time.Second), time.Second
	}
	p.nodes = max(p.nodes, *harness.BackupCount+1)
	p.most = p.nodes
	p.bursts = min(20+int(p.lasts/(2*time.Second)), 60)
	p.drawFaults(r)
	p.drawFence(rand.New(rand.NewPCG(seed, 16)))
	p.drawLink(rand.New(rand.NewPCG(seed, 17)))
	p.zones = []int{0, 0, 2, 3}[rand.New(rand.NewPCG(seed, 18)).IntN(4)]
	return p
}

// drawLink breaks a link in some plans.
func (p *plan) drawLink(r *rand.Rand) {
	if p.nodes < 3 || harness.OneIn(r, 2) {
		return
	}
	at := time.Duration(r.Int64N(int64(p.lasts))).Round(time.Millisecond)
	k := fault{kind: faultLink, at: at, lasts: harness.Between(r, time.Second, max(p.lasts-at, 2*time.Second)), nodes: r.Perm(p.nodes)[:2], cut: sim.BlackHole}
	if harness.OneIn(r, 3) {
		k.cut = sim.Refuse
	}
	p.faults = append(p.faults, k)
	p.sortFaults()
}

func (p *plan) sortFaults() {
	slices.SortStableFunc(p.faults, func(a, b fault) int { return cmp.Compare(a.at, b.at) })
}

// drawFence gives some plans a fence, if the first nodes are enough for it.
func (p *plan) drawFence(r *rand.Rand) {
	if majority := p.most/2 + 1; harness.OneIn(r, 4) && p.nodes > majority {
		p.fence = majority
	}
}

// drawFaults chooses the faults. No node that crashes, leaves, joins or is frozen has another
// fault of these kinds before the first one is over.
func (p *plan) drawFaults(r *rand.Rand) {
	count := min(1+r.IntN(3+int(p.lasts/(6*time.Second))), 14)
	if p.nodes == 30 {
		count = 2
	}
	times := make([]time.Duration, count)
	for i := range times {
		times[i] = time.Duration(r.Int64N(int64(p.lasts))).Round(time.Millisecond)
	}
	slices.Sort(times)
	for i := range times[1:] {
		if harness.OneIn(r, 3) { // one follows another soon
			times[i+1] = min(times[i]+harness.Between(r, time.Millisecond, time.Second), p.lasts-1)
		}
	}
	slices.Sort(times)
	freeFrom := make([]time.Duration, p.nodes) // by node
	for _, at := range times {
		k := fault{kind: faultKind(r.IntN(int(faultKinds))), at: at, cut: []sim.Cut{sim.BlackHole, sim.BlackHole, sim.Refuse}[r.IntN(3)]}
		if harness.OneIn(r, 2) {
			k.oneWay = uint8(r.IntN(3))
		}
		k.lasts = harness.Between(r, time.Second, max(p.lasts-at, 2*time.Second))
		if harness.OneIn(r, 4) {
			k.lasts = p.lasts - at
		}
		var free []int
		for i, from := range freeFrom {
			if from <= at {
				free = append(free, i)
			}
		}
		one := func() bool {
			if len(free) < 2 {
				return false // one node always stays as it is
			}
			k.nodes = []int{free[r.IntN(len(free))]}
			return true
		}
		switch k.kind {
		case faultCrash, faultLeave:
			k.lasts = harness.Between(r, 10*time.Millisecond, min(time.Minute, p.lasts))
			k.power, k.moved, k.never = harness.OneIn(r, 3), harness.OneIn(r, 3), harness.OneIn(r, 6)
			if !one() {
				continue
			}
			freeFrom[k.nodes[0]] = at + k.lasts + 5*time.Second
			if k.never {
				freeFrom[k.nodes[0]] = math.MaxInt64
			}
		case faultJoin:
			if p.most > p.nodes+3 || p.nodes == 30 {
				continue
			}
			for range 1 + r.IntN(2) {
				k.nodes = append(k.nodes, p.most)
				p.most++
				freeFrom = append(freeFrom, at+5*time.Second)
			}
		case faultFreeze:
			k.lasts = harness.Between(r, time.Second, 90*time.Second)
			if !one() {
				continue
			}
			freeFrom[k.nodes[0]] = at + k.lasts
		case faultSplit, faultFlap:
			k.every = harness.Between(r, 100*time.Millisecond, 10*time.Second)
			if p.nodes < 2 {
				continue
			}
			side := 1
			if harness.OneIn(r, 2) {
				side = 1 + r.IntN(p.nodes-1)
			}
			k.nodes = r.Perm(p.nodes)[:side]
			slices.Sort(k.nodes)
		case faultReset:
			k.every = harness.Between(r, 20*time.Millisecond, time.Second)
			k.lasts = min(k.lasts, 20*time.Second)
			if p.nodes < 2 {
				continue
			}
			k.nodes = r.Perm(p.nodes)[:2]
		case faultLoss:
			k.loss = 0.3 * r.Float64() * r.Float64()
		case faultSlow:
			k.nodes = []int{r.IntN(p.nodes)}
			k.link.Latency = harness.Between(r, time.Millisecond, 300*time.Millisecond)
			k.link.Jitter = k.link.Latency
			k.link.Bandwidth = int(harness.Between(r, 1<<20, 64<<20))
		case faultClock:
			if !p.skewed {
				continue
			}
			k.nodes = []int{r.IntN(p.nodes)}
			k.ahead, k.every = skew(r), harness.Between(r, 200*time.Millisecond, 10*time.Second)
		}
		p.faults = append(p.faults, k)
	}
	p.sortFaults()
}

// skew returns a random error of a wall clock.
func skew(r *rand.Rand) time.Duration {
	d := harness.Between(r, time.Second, 10*time.Minute)
	if harness.OneIn(r, 2) {
		return -d
	}
	return d
}
