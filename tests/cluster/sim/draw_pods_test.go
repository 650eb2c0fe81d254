package sim

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

// drawPodFaults varies the crashes of a finished draft, and adds wrong lookups. It has its own random numbers, so that it
// changes nothing else in the plan of a seed.
func (d *draft) drawPodFaults(r *rand.Rand) {
	d.r = r
	discovers := slices.Contains(d.head, "with discover\n")
	for i, e := range d.events {
		verb, hosts, _ := strings.Cut(strings.TrimSpace(e.text), " ")
		d.at = e.at
		switch verb {
		case "kill", "poweroff":
			d.events[i].text = oneOf(r, verb, verb, "remove") + " " + hosts
			if discovers && harness.OneIn(r, 2) {
				d.events[i].text += " listed"
				d.add(d.between(time.Second, 2*briefly), "delist", hosts)
			}
		case "partition", "pause":
		default:
			continue
		}
		if discovers && harness.OneIn(r, 3) {
			d.mislead()
		}
	}
}

// mislead gives some members wrong lookups, from shortly before the present fault.
func (d *draft) mislead() {
	hosts := d.some(1 + d.r.IntN(len(d.members)))
	age := "age=" + d.between(time.Second, 30*time.Second).String()
	d.add(-min(d.at, d.between(time.Millisecond, 3*time.Second)), "lookups", hosts, oneOf(d.r, "fail", "empty", age, "partial"))
	d.add(d.between(time.Second, 2*briefly), "lookups", hosts, "heal")
}
