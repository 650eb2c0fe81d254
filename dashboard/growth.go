package dashboard

import (
	"fmt"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/growth"
)

// maxGrowing is how many collections a report has, and the page.
const maxGrowing = 3

// growing returns the largest collections that grow through this node's Redis listener.
func (d *dashboard) growing() []growth.Collection {
	list := growth.Of(d.node).Recent(time.Now())
	return list[:min(len(list), maxGrowing)]
}

// ofGrowing warns of the largest collections that the serving nodes report, once for each cache and type.
func (s *state) ofGrowing(members map[string]*member) (list []verdict) {
	var all []growth.Collection
	for _, n := range s.Nodes {
		if m := members[n.Name]; n.State == "alive" && m != nil {
			all = append(all, m.Growing...)
		}
	}
	slices.SortStableFunc(all, func(a, b growth.Collection) int { return b.Bytes - a.Bytes })
	for len(all) > 0 && len(list) < maxGrowing {
		c := all[0]
		all = slices.DeleteFunc(all, func(other growth.Collection) bool { return other.Cache == c.Cache && other.Type == c.Type })
		what := fmt.Sprintf("A %s in %s", printable(c.Type), printable(c.Cache))
		const remedy = "Keep it smaller, or raise -max-value on all nodes."
		if c.Fill() > 1 {
			list = append(list, verdict{Level: "bad", Title: what + " is full", Text: "Writes that add to it fail. " + remedy})
			continue
		}
		list = append(list, verdict{Level: "warn", Title: what + " keeps growing", Text: fmt.Sprintf(
			"It has %.0f %% of the %d bytes that a value may have. At that limit its writes will fail. %s", 100*c.Fill(), c.Limit, remedy)})
	}
	return list
}
