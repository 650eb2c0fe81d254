package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

// With the feature discover, an orchestrator lists each member from its start to its end, whether it is ready or not.

// listing is the part of a process that concerns lookups. world.mu guards it.
type listing struct {
	address     string       // for gossip; empty until the process has its host
	listed      harness.Span // when the orchestrator lists it
	staysListed bool         // after its end, until the step delist
	lookup      lookup       // nil: that of the world
	wrongList   []string     // the result of its last lookup, unless that was right
}

// A lookup is a faulty Config.Discover. It is called with world.mu held.
type lookup func(*world) ([]string, error)

func failingLookup(step) lookup {
	return func(*world) ([]string, error) { return nil, errors.New("the orchestrator does not answer") }
}

func emptyLookup(step) lookup {
	return func(*world) ([]string, error) { return nil, nil }
}

func oldLookup(s step) lookup {
	return func(w *world) ([]string, error) { return w.listAt(w.now()-s.time, nil), nil }
}

func partialLookup(s step) lookup {
	return func(w *world) ([]string, error) { return w.listAt(w.now(), s.hosts), nil }
}

// setLookups returns a step that gives processes a faulty lookup, or the right one if faulty is nil.
func setLookups(faulty func(step) lookup) fault {
	return func(w *world, s step) {
		var l lookup
		if faulty != nil {
			l = faulty(s)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if s.hosts == nil {
			w.lookup = l
		}
		for _, p := range w.processes {
			if s.hosts == nil || p.runs() && slices.Contains(s.hosts, p.host.Name()) {
				p.lookup = l
			}
		}
	}
}

func (w *world) delist(s step) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.processes {
		if p.state > leaving && (s.hosts == nil || slices.Contains(s.hosts, p.host.Name())) {
			p.listed.To = min(p.listed.To, w.now())
		}
	}
}

// lookUp is the Config.Discover of a process.
func (w *world) lookUp(p *process) (addresses []string, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	faulty := p.lookup
	if faulty == nil {
		faulty = w.lookup
	}
	if faulty == nil {
		p.wrongList = nil
		return append(w.listAt(w.now(), nil), w.outsiders...), nil
	}
	addresses, err = faulty(w)
	p.wrongList = slices.Clone(addresses)
	return addresses, err
}

// listAt returns the addresses that were listed at a time, of these hosts or of all. The caller holds mu.
func (w *world) listAt(at time.Duration, hosts []string) (addresses []string) {
	for _, p := range w.processes {
		isWanted := !p.host.client && (hosts == nil || slices.Contains(hosts, p.host.Name()))
		if isWanted && p.listed.From <= at && at < p.listed.To && !slices.Contains(addresses, p.address) {
			addresses = append(addresses, p.address)
		}
	}
	return addresses
}

// findsOnlyItsMinority reports whether a process has at most half of the members of the present split in its table, and
// its last lookup has wrongly named itself and no other running member than those. The caller holds mu.
func (w *world) findsOnlyItsMinority(p *process) bool {
	if !p.runs() || !slices.Contains(p.wrongList, p.address) {
		return false
	}
	isFoundOutside := func(o *process) bool { return o.runs() && slices.Contains(p.wrongList, o.address) && !p.lists(o) }
	isMinority := 2*len(p.parts.Members.View().Table.Members) <= w.split.members
	return isMinority && !slices.ContainsFunc(w.processes, isFoundOutside)
}
