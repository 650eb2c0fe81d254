//go:build long

package protocol

import "slices"

// doSetIfPresent is a Set that needs a value, and doSetIfAbsent needs that there is none.
// Both have a stamp. If the owner says that the condition does not hold, no attempt may ever be readable.

func unmet(kind *operation, a *Answer) bool {
	return kind == doSetIfPresent && a.Status == Missing || kind == doSetIfAbsent && a.Status == Changed && a.Exists
}

// answerCondition checks the answer to a repeated write when the owner gives it. A real caller hears only
// the answer to its last attempt, so an answer does not count while that attempt is on its way.
func (r *runner) answerCondition(w *world, id uint8, a *Answer) {
	o := &w.ops[id]
	last := func(p *packet) bool { return p.kind == aWrite && p.w == id && p.all }
	if o.repeated && o.state == waiting && unmet(r.sc.write(id), a) && !slices.ContainsFunc(w.packets, last) {
		o.doomed = true
	}
}

// hearCondition checks the answer to such a write.
func (r *runner) hearCondition(w *world, id uint8, a *Answer) {
	o, kind := &w.ops[id], r.sc.write(id)
	switch {
	case o.state != waiting && o.state != idle:
	case unmet(kind, a) && !o.repeated:
		o.doomed = true
	case kind == doSetIfAbsent && a.Status == Written && !r.forgot(w):
		for u, other := range r.sc.eachWrite {
			if other == doSetIfAbsent && w.ops[u].state == acked {
				w.why = revived
			}
		}
	}
}

func presenceCases() []scenario {
	seq := [4][]int{{0}, {0, 1}, {0, 1}}
	crashed := [4][]need{nil, {hasCrashed}, {hasCrashed}}
	return []scenario{
		{
			name:   "set-if-present + delete",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSetIfPresent, doDelete}, writers: inC, reads: 1},
			config: settings{noNearCopies: true},
		},
		{
			name:   "set-if-present on a lent value + clear",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			start: initial{written: true, nearCopies: inC},
			calls: workload{writes: ops{doSet, doSetIfPresent, doClear}, writers: inB, reads: 1},
		},
		{
			name:   "repeated set-if-present, delete, crash of the owner, backup",
			tables: []tableSpec{ownAB, bcBC}, tableOrder: seq, switchAfter: crashed,
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doSetIfPresent, doDelete}, writers: inC, retries: 1},
			config:  settings{noNearCopies: true},
			members: churn{crash: inA},
		},
		{
			name:   "two set-if-absent, backup",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			calls:  workload{writes: ops{doSetIfAbsent, doSetIfAbsent}, writers: inBC, reads: 1},
			config: settings{noNearCopies: true},
		},
		{
			name:   "repeated set-if-absent, set, expiry",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			start:  initial{written: true, clocksAhead: inB},
			calls:  workload{writes: ops{doSet, doSetIfAbsent}, writers: inB, retries: 1},
			config: settings{noNearCopies: true},
			faults: budget{expiries: 1},
		},
		{
			name:   "two repeated set-if-absent, crash of the owner, backup",
			tables: []tableSpec{ownAB, bcBC}, tableOrder: seq, switchAfter: crashed,
			calls:   workload{writes: ops{doSetIfAbsent, doSetIfAbsent}, writers: inC, retries: 1},
			config:  settings{noNearCopies: true},
			members: churn{crash: inA},
		},
	}
}
