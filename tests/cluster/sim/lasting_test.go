//go:build long

package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// plainFaults are partitions, restarts and pauses, of which the rules of the quorum speak.
var plainFaults = []func(*draft){
	func(d *draft) { d.restart("kill") },
	func(d *draft) { d.restart("poweroff") },
	func(d *draft) { d.restart("leave") },
	func(d *draft) { d.during("resume", "pause", d.some(1)) },
	func(d *draft) { d.during("heal", "partition", d.some(1)) },
	func(d *draft) { d.during("heal", "partition", d.side()) },
}

// drawLasting returns a plan that ends with "heal majority". Two seeds in three have only plain faults, and the default
// settings or Fence. The others mix all faults, settings and workloads.
func drawLasting(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 2))
	d := &draft{r: r, head: []string{fmt.Sprint("seed ", seed)}}
	size := cmp.Or(*harness.Nodes, oneOf(r, 2, 3, 3, 3, 3, 3, 4, 4, 5, 5))
	kinds, isPlain := plainFaults, seed%3 != 0
	if isPlain {
		d.add(0, "start", d.newHosts(size))
	} else {
		d.startNodes(size, 5)
		kinds = slices.Concat(plainFaults, faults, []func(*draft){
			func(d *draft) { d.restart("remove") },
			func(d *draft) { d.during("heal", "slow", d.some(1), d.between(100*time.Millisecond, 2*time.Second)) },
		})
	}
	for count := 2 + r.IntN(4); count > 0 || d.at < *harness.For; count-- {
		d.at += oneOf(r, d.between(time.Millisecond, 2*time.Second), d.between(2*time.Second, 25*time.Second))
		oneOf(r, kinds...)(d)
	}
	d.letFaultsLast()
	d.add(0, "heal majority")

	if d.relocates || len(d.clients) > 0 {
		d.set(1, "with discover")
	} else {
		d.set(2, "with discover")
	}
	if !harness.OneIn(r, 4) {
		d.set(1, "with idle")
	}
	if majority := d.named/2 + 1; majority > 1 && majority <= size {
		d.set(4, "fence", majority)
	}
	if isPlain {
		d.set(1, "run ledger")
	} else {
		d.drawLastingSettings()
	}
	d.drawFilters(rand.New(rand.NewPCG(seed, 4)))
	return d.plan()
}

// letFaultsLast ends the plan a while after its last fault. Half of the faults have no end, and no dead host is delisted.
func (d *draft) letFaultsLast() {
	d.at += d.between(100*time.Millisecond, 20*time.Second)
	var kept []event
	for _, e := range d.events {
		verb, _, _ := strings.Cut(e.text, " ")
		if slices.Contains([]string{"kill", "poweroff", "remove"}, verb) {
			e.text = strings.TrimSpace(e.text) + " listed"
		}
		lasts := (verb == "heal" || verb == "resume") && harness.OneIn(d.r, 2)
		if e.at <= d.at && !lasts {
			kept = append(kept, e)
		}
	}
	d.events = kept
}

func (d *draft) drawLastingSettings() {
	d.set(3, "backups", oneOf(d.r, 0, 2, 2, cluster.MaxBackups))
	d.set(4, "near", oneOf(d.r, "-1s", "100ms", "1s"))
	d.set(8, "failover", cluster.MinFailover)
	d.set(15, "patience -1s")
	d.set(6, "zones", 2+d.r.IntN(2))
	d.set(5, "with uneven")
	d.set(6, "with disk")
	d.set(1, "run", oneOf(d.r, workloadNames()...))
}
