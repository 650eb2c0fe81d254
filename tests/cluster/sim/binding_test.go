package sim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// A check is binding if a wrong result would have failed the run, because no exception excuses it. A run that passes
// proves only as much as its binding checks.

// countedFaults are the faults under which each workload must have binding checks.
var countedFaults = [...]struct {
	name  string
	kind  kind
	after time.Duration // so long after its end checks still count, because a repair may take only milliseconds
}{
	{"crash", crash | powerLoss, noticedWithin},
	{"pause", pause, 0},
	{"partition", partition | firewall, 0},
	{"deploy", departure, noticedWithin},
}

// mainClaims has the claim for whose sake each workload exists.
var mainClaims = map[string]string{
	"shared":     stale,
	"entries":    listsAll,
	"ledger":     lost,
	"updates":    stale,
	"waits":      returnsChange,
	"deleted":    refusesLate,
	"loaders":    stale,
	"change":     behind,
	"local":      behind,
	"invalidate": behind,
	"sessions":   loggedOut,
	"locks":      oneHolder,
	"messages":   inOwnOrder,
}

// A tally counts the checks of one or more runs.
type tally map[subject]checks

type subject struct{ workload, claim string }

type checks struct {
	all   share
	under [len(countedFaults)]share
}

type share struct{ binding, of int }

func (s *share) add(o share) {
	s.binding += o.binding
	s.of += o.of
}

func (s share) String() string { return fmt.Sprint(s.binding, "/", s.of) }

func (c *checks) add(o checks) {
	c.all.add(o.all)
	for i := range c.under {
		c.under[i].add(o.under[i])
	}
}

func (t tally) add(s subject, c checks) {
	c.add(t[s])
	t[s] = c
}

// count adds a claim. It is under a fault if it overlaps that, and ends in time.
func (t tally) count(c *claim, binding bool, incidents []*incident) {
	one := checks{all: share{of: 1}}
	if binding {
		one.all.binding = 1
	}
	for _, i := range incidents {
		if c.From > i.To || c.To < i.From {
			continue
		}
		for column, fault := range countedFaults {
			if i.kind&fault.kind != 0 && c.To <= i.To+fault.after {
				one.under[column] = one.all
			}
		}
	}
	t.add(subject{cmp.Or(c.workload, "-"), c.what}, one)
}

func (t tally) total() (sum checks) {
	for _, c := range t {
		sum.add(c)
	}
	return sum
}

// gaps names each workload and fault for which the workload's main claim was never binding.
func (t tally) gaps() (list []string) {
	for _, name := range workloadNames() {
		for i, fault := range countedFaults {
			if t[subject{name, mainClaims[name]}].under[i].binding == 0 {
				list = append(list, name+" under a "+fault.name)
			}
		}
	}
	return list
}

func (t tally) String() string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "workload\tpromise\tbinding/all checks")
	for _, fault := range countedFaults {
		fmt.Fprint(table, "\t", fault.name)
	}
	byName := func(a, b subject) int {
		return cmp.Or(cmp.Compare(a.workload, b.workload), cmp.Compare(a.claim, b.claim))
	}
	for _, s := range slices.SortedFunc(maps.Keys(t), byName) {
		fmt.Fprintf(table, "\n%s\t%s\t%v", s.workload, s.claim, t[s].all)
		for _, under := range t[s].under {
			fmt.Fprint(table, "\t", under)
		}
	}
	_ = table.Flush() // a Builder does not fail
	return text.String()
}
