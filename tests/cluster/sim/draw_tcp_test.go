package sim

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

// drawFilters turns the silent partitions of half of the drafts into faults that let gossip through. Such a member is
// dropped later, so the rest of the plan mostly moves back. Like drawPodFaults, it has its own random numbers.
func (d *draft) drawFilters(r *rand.Rand) {
	if harness.OneIn(r, 2) {
		return
	}
	d.r = r
	for i, e := range slices.Clone(d.events) {
		s := must(parseStep(strings.Fields(e.text)))
		if s.verb != "partition" || s.has("rejecting") || s.time > 0 {
			continue
		}
		d.events[i].text = d.filterFor(s)
		d.at = d.events[i].at
		longer := oneOf(r, 0, gossipHoldsFor, gossipHoldsFor, 3*gossipHoldsFor)
		for j := range d.events {
			if d.events[j].at > d.at {
				d.events[j].at += longer
			}
		}
		if longer > gossipHoldsFor {
			others := slices.DeleteFunc(slices.Clone(d.members), func(name string) bool { return slices.Contains(s.hosts, name) })
			d.rollAfter(d.between(time.Second, 2*gossipHoldsFor), others)
		}
	}
}

// filterFor returns a step that takes the place of a partition.
func (d *draft) filterFor(partition step) string {
	hosts := strings.Join(partition.hosts, " ")
	if harness.OneIn(d.r, 4) {
		d.set(1, "with secret")
		return "mtu " + hosts + " 1400"
	}
	direction := oneOf(d.r, "", "", "", "", "incoming", "outgoing")
	return strings.Join([]string{"block", hosts, oneOf(d.r, "", "peer-port"), direction}, " ")
}

func (d *draft) rollAfter(wait time.Duration, hosts []string) {
	if len(hosts) > 0 {
		d.add(wait, "roll", strings.Join(hosts, " "))
	}
}
