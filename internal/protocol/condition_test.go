//go:build long

package protocol

// Some writes must not take effect: a set that depends on a read, if the key was written since,
// and in a cache that keeps deletions a set that begins after a delete. The search knows them
// when they begin, or while they are in flight (doomed). It is an error if their value can ever be read.

// learnt is what the last read at a member has told its application.
type learnt struct {
	basis uint16 // its number in store.bases, + 1; 0: there was no read
	value uint8  // 0: there was none
	later uint8  // if there was none: the writes that have certainly come after the read
}

// depends reports whether the scenario has such writes.
func (sc *scenario) depends() bool {
	return sc.config.keepsDeleted || sc.stamps() || sc.has(doSetIf)
}

// forgot reports whether a value may be gone although a read comes after its write.
func (r *runner) forgot(w *world) bool {
	if r.hasBegun(w, (*operation).removes) {
		return true
	}
	return r.sc.apart.secondSide != 0 || w.crashed || w.evict < r.sc.faults.evictions || w.expire < r.sc.faults.expiries
}

// newNode returns a member that has just started.
func (r *runner) newNode(x uint8) *node {
	n := newNode(member(x), r.sc.limits(), r.sc.config.sweepsAtOnce)
	n.mem.tracks = r.sc.depends() || r.sc.want.tombstone
	n.mem.replacesInPlace = r.sc.adds()
	if r.sc.touches() {
		n.clock.step, n.shared.MarksLoads = r.sc.stepOfClocks(), true
	}
	n.mem.endsMisses = r.sc.calls.insertsRow
	n.mem.cramped = r.sc.faults.noRoomAt>>x&1 == 1
	return n
}

func (r *runner) encodeBasis(number uint16) {
	r.enc.bit(number != 0)
	if number != 0 {
		r.enc.basis(r.store.basis(number))
	}
}

// learn notes what a read has returned, if a write may depend on it.
func (r *runner) learn(w *world, x uint8, g *reading, a *Answer) {
	if !r.sc.has(doSetIf) {
		return
	}
	l, b := learnt{}, Basis{}
	switch a.Status {
	case Found:
		l.value, b.Entry = a.Value[0], a.Version
	case Missing:
		b = Basis{Newest: a.Newest, Count: a.Generation.Count, Owner: member(g.target), Taken: a.Taken}
	default:
		return
	}
	l.basis = r.store.basisOf(b)
	for id := range w.ops {
		if l.value == 0 && (w.ops[id].state == unborn || !r.forgot(w)) {
			l.later |= 1 << id
		}
	}
	w.sides[x].learnt = l
}

// starts begins a write of x, and notes whether it may take effect.
func (r *runner) starts(w *world, x, id uint8) {
	o := &w.ops[id]
	o.basis, o.on, o.later, o.doomed = 0, 0, 0, false
	if r.sc.write(id).edits() {
		r.startEdit(w, x, id)
		return
	}
	if r.sc.write(id) == doAdd { // it overwrites nothing
		o.on, o.later, o.spared = w.know[0].seen, w.know[0].stale, r.spares(w)
		return
	}
	if r.sc.write(id) == doTouch { // nor does a Touch
		return
	}
	w.begun(id)
	r.overtakesRefresh(w, id)
	if r.enc.tags {
		r.startsWithTags(w, id)
	}
	if r.sc.write(id) == doSetIf {
		l := w.sides[x].learnt
		o.basis, o.on, o.later = l.basis, l.value, l.later
	}
	if r.sc.write(id).stamped {
		r.stamp(w, x, id)
	}
	if r.sc.write(id).waited {
		r.beginWait(w, id)
	}
	for u := range w.ops {
		o.doomed = o.doomed || w.ops[u].state == acked && r.forbids(w, uint8(u), id)
	}
}

// forbids reports whether a write must not take effect after u.
func (r *runner) forbids(w *world, u, id uint8) bool {
	switch o := &w.ops[id]; {
	case u == id || u == 0 || id == 0 || int(id) > len(r.sc.calls.writes) || r.sc.write(id).edits():
		return false
	case r.sc.write(id) == doSet:
		return r.sc.config.keepsDeleted && r.sc.countsAsDeletion(r.sc.write(u)) && o.state == unborn
	case r.sc.write(id) == doSetIfPresent: // its scenarios store no value after these
		return r.sc.write(u).removes()
	case o.on != 0: // it is certain that u came after the value that was read
		return w.know[0].before[u]>>o.on&1 == 1
	default:
		return o.later>>u&1 == 1
	}
}

// forbid is called when a write is confirmed. A write in flight that depends on a read from
// before, and has not taken effect yet, must not do so any more.
func (r *runner) forbid(w *world, u uint8) {
	there := uint8(0)
	for _, n := range w.nodes {
		there |= n.served | n.near
	}
	for id := range w.ops {
		o := &w.ops[id]
		if (o.state == waiting || o.state == idle) && o.basis != 0 && there>>id&1 == 0 && r.forbids(w, u, uint8(id)) {
			o.doomed = true
		}
	}
}

// accepted looks for two writes that depended on the same value.
func (r *runner) accepted(w *world, id uint8) {
	for u := range w.ops {
		if o := &w.ops[u]; u != int(id) && o.state == acked && o.basis != 0 && o.basis == w.ops[id].basis && r.store.basis(o.basis).Entry != 0 {
			w.why = revived
		}
	}
}

// dooms reports whether a value in the set must not be readable.
func (w *world) dooms(set uint8) bool {
	for id := range w.ops {
		if w.ops[id].doomed && set>>id&1 == 1 {
			return true
		}
	}
	return false
}

// conditionCases have writes that depend on reads, and caches that keep deletions.
func conditionCases() []scenario {
	seq := [4][]int{{0}, {0, 1}, {0, 1}}
	crashed := [4][]need{nil, {hasCrashed}, {hasCrashed}}
	return append(presenceCases(), []scenario{
		{
			name:   "set-if, stable",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			calls:  workload{writes: ops{doSet, doSetIf, doSetIf}, writers: inBC, reads: 2},
			config: settings{noNearCopies: true},
		},
		{
			name:   "set-if on a value",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			start: initial{written: true},
			calls: workload{writes: ops{doSet, doSetIf, doSetIf}, writers: inBC, reads: 2},
		},
		{
			name:   "set-if + delete",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			calls:  workload{writes: ops{doSet, doSetIf, doDelete}, writers: inBC, reads: 1},
			config: settings{noNearCopies: true},
		},
		{
			name:   "set-if + clear",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			calls:  workload{writes: ops{doSet, doSetIf, doClear}, writers: inBC, reads: 1},
			config: settings{noNearCopies: true},
		},
		{
			name:   "set-if on a lent value + clear",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			start: initial{written: true, nearCopies: inC},
			calls: workload{writes: ops{doSet, doSetIf, doClear}, writers: inB, reads: 1},
		},
		{
			name:   "set-if, eviction",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			calls:  workload{writes: ops{doSet, doSetIf}, writers: inBC, reads: 1},
			config: settings{noNearCopies: true},
			faults: budget{evictions: 1},
		},
		{
			name:   "set-if, expiry",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			calls:  workload{writes: ops{doSet, doSetIf}, writers: inBC, reads: 1},
			config: settings{noNearCopies: true},
			faults: budget{expiries: 1},
		},
		{
			name:   "set-if, join",
			tables: []tableSpec{abA, ownC}, tableOrder: join(),
			calls:   workload{writes: ops{doSet, doSetIf}, writers: inAB, reads: 1},
			config:  settings{noNearCopies: true},
			members: churn{join: inC},
		},
		{
			name:       "set-if, A->C->A",
			tables:     []tableSpec{{members: inAC, owner: nodeA}, {members: inAC, owner: nodeC}},
			tableOrder: [4][]int{{0, 1, 0}, nil, {0, 1, 0}},
			calls:      workload{writes: ops{doSet, doSetIf}, writers: inAC, reads: 1},
			config:     settings{noNearCopies: true},
			faults:     budget{evictions: 1},
		},
		{
			name:   "set-if, backup",
			tables: []tableSpec{{members: inABC, owner: nodeA, backups: inB}}, tableOrder: all(0),
			calls:  workload{writes: ops{doSet, doSetIf}, writers: inBC, reads: 1},
			config: settings{noNearCopies: true},
		},
		{
			name:   "set-if, backup, eviction",
			tables: []tableSpec{{members: inABC, owner: nodeA, backups: inB}}, tableOrder: all(0),
			calls:  workload{writes: ops{doSet, doSetIf}, writers: inBC, reads: 1},
			config: settings{noNearCopies: true},
			faults: budget{evictions: 1, evictAt: inA},
		},
		{
			name:        "set-if, crash of the owner, backup",
			tables:      []tableSpec{{members: inABC, owner: nodeA, backups: inB}, {members: inBC, owner: nodeB, backups: inC}},
			tableOrder:  seq,
			switchAfter: crashed,
			calls:       workload{writes: ops{doSet, doSetIf}, writers: inC, reads: 1},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inA},
		},
		{
			name:   "set-if, crash of the owner, its clock was ahead",
			tables: []tableSpec{ownA, bcB}, tableOrder: seq, switchAfter: crashed,
			start:   initial{clocksAhead: inA},
			calls:   workload{writes: ops{doSet, doSetIf}, writers: inC, reads: 1},
			config:  settings{noNearCopies: true},
			members: churn{crash: inA},
		},
		{
			name:   "kept delete",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doDelete, doSet}, writers: inBC, reads: 1},
			config: settings{keepsDeleted: true},
		},
		{
			name:   "kept delete, set-if over it",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			calls:  workload{writes: ops{doDelete, doSetIf, doSet}, writers: inB, reads: 1},
			config: settings{noNearCopies: true, keepsDeleted: true},
		},
		{
			name:   "kept delete, clear",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			calls:  workload{writes: ops{doDelete, doClear, doSet}, writers: inBC, reads: 1},
			config: settings{keepsDeleted: true},
		},
		{
			name:   "kept delete, set-if over it, clear",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			calls:  workload{writes: ops{doDelete, doSetIf, doClear, doSet}, writers: inB, reads: 1},
			config: settings{noNearCopies: true, keepsDeleted: true},
		},
		{
			name:   "kept delete, set-if over it, clear, join",
			tables: []tableSpec{abA, ownC}, tableOrder: join(),
			calls:   workload{writes: ops{doDelete, doSetIf, doClear, doSet}, writers: inB, reads: 1},
			config:  settings{noNearCopies: true, keepsDeleted: true},
			members: churn{join: inC},
		},
		{
			name:        "kept delete, set-if over it, clear, backup, crash of the owner",
			tables:      []tableSpec{{members: inABC, owner: nodeA, backups: inB}, {members: inBC, owner: nodeB, backups: inC}},
			tableOrder:  seq,
			switchAfter: crashed,
			calls:       workload{writes: ops{doDelete, doSetIf, doClear, doSet}, writers: inC, reads: 1},
			config:      settings{noNearCopies: true, keepsDeleted: true},
			members:     churn{crash: inA},
		},
		{
			name:   "no delete, clear",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doClear, doSet}, writers: inBC, reads: 1},
			config: settings{keepsDeleted: true},
		},
		{
			name:       "no delete, clear, backup, join",
			tables:     []tableSpec{{members: inAB, owner: nodeA, backups: inB}, {members: inABC, owner: nodeC, backups: inA}},
			tableOrder: join(),
			start:      initial{written: true},
			calls:      workload{writes: ops{doSet, doClear, doSet}, writers: inB, reads: 1},
			config:     settings{noNearCopies: true, keepsDeleted: true},
			members:    churn{join: inC},
		},
		{
			name:   "kept delete, eviction",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			calls:  workload{writes: ops{doDelete, doSet}, writers: inB, reads: 1},
			config: settings{keepsDeleted: true},
			faults: budget{evictions: 2},
		},
		{
			name:   "kept delete, join",
			tables: []tableSpec{abA, ownC}, tableOrder: join(),
			calls:   workload{writes: ops{doDelete, doSet}, writers: inAB, reads: 1},
			config:  settings{keepsDeleted: true},
			members: churn{join: inC},
			faults:  budget{evictions: 1},
		},
		{
			name:   "kept delete, join, set-if over it",
			tables: []tableSpec{abA, ownC}, tableOrder: join(),
			calls:   workload{writes: ops{doDelete, doSetIf, doSet}, writers: inB, reads: 1},
			config:  settings{noNearCopies: true, keepsDeleted: true},
			members: churn{join: inC},
		},
		{
			name:   "kept delete, copied ahead, set-if over it, expiry",
			tables: []tableSpec{{members: inAB, owner: nodeA, joining: inC}, ownC}, tableOrder: [4][]int{{0, 1}, {0, 1}, {0, 1}},
			calls:   workload{writes: ops{doDelete, doSetIf, doSet}, writers: inB, reads: 1},
			config:  settings{noNearCopies: true, keepsDeleted: true, emptySyncs: true},
			members: churn{join: inC, copyAhead: inC},
			faults:  budget{expiries: 1},
		},
		{
			name:   "kept delete, contents fetched, eviction",
			tables: []tableSpec{abA, ownC}, tableOrder: join(),
			calls:   workload{writes: ops{doDelete, doSet}, writers: inA, reads: 1},
			config:  settings{noNearCopies: true, keepsDeleted: true, emptySyncs: true},
			members: churn{join: inC},
			faults:  budget{evictions: 1},
		},
		{
			name:        "kept delete, backup, crash of the owner",
			tables:      []tableSpec{{members: inABC, owner: nodeA, backups: inB}, {members: inBC, owner: nodeB, backups: inC}},
			tableOrder:  seq,
			switchAfter: crashed,
			calls:       workload{writes: ops{doDelete, doSet}, writers: inC, reads: 1},
			config:      settings{noNearCopies: true, keepsDeleted: true},
			members:     churn{crash: inA},
		},
		{
			name:        "kept delete, backup, eviction, crash of the owner",
			tables:      []tableSpec{{members: inABC, owner: nodeA, backups: inB}, {members: inBC, owner: nodeB, backups: inC}},
			tableOrder:  seq,
			switchAfter: crashed,
			calls:       workload{writes: ops{doDelete, doSet}, writers: inC, reads: 1},
			config:      settings{noNearCopies: true, keepsDeleted: true},
			members:     churn{crash: inA},
			faults:      budget{evictions: 1, evictAt: inB},
		},
		{
			name:        "kept delete, eviction, load that does not end, backup, crash of the owner",
			tables:      []tableSpec{{members: inABC, owner: nodeA, backups: inB}, {members: inBC, owner: nodeB, backups: inC}},
			tableOrder:  seq,
			switchAfter: crashed,
			calls:       workload{writes: ops{doDelete, doSet}, writers: inC, reads: 1, readers: inC, loads: true},
			config:      settings{noNearCopies: true, keepsDeleted: true},
			members:     churn{crash: inA},
			faults:      budget{evictions: 1, evictAt: inA},
		},
		{
			name:        "kept delete, set-if over it, backup, expiry, crash of the owner",
			tables:      []tableSpec{{members: inABC, owner: nodeA, backups: inB}, {members: inBC, owner: nodeB, backups: inC}},
			tableOrder:  seq,
			switchAfter: crashed,
			calls:       workload{writes: ops{doDelete, doSetIf, doSet}, writers: inC, reads: 1},
			config:      settings{noNearCopies: true, keepsDeleted: true},
			members:     churn{crash: inA},
			faults:      budget{expiries: 1},
		},
		{
			name:        "kept delete, crash of the owner, the next one joins",
			tables:      []tableSpec{{members: inA, owner: nodeA}, abA, {members: inBC, owner: nodeC}},
			tableOrder:  [4][]int{{0, 1}, {1, 2}, {2}},
			switchAfter: [4][]need{nil, {hasCrashed}},
			calls:       workload{writes: ops{doDelete, doSet}, writers: inB, reads: 1},
			config:      settings{noNearCopies: true, keepsDeleted: true},
			members:     churn{join: inBC, crash: inA},
		},
		{
			name:        "kept delete, crash of the owner during the handoff",
			tables:      []tableSpec{abA, abB, onlyB},
			tableOrder:  [4][]int{{0, 1}, {0, 1, 2}},
			switchAfter: [4][]need{nil, {nothing, hasCrashed}},
			calls:       workload{writes: ops{doDelete, doSet}, writers: inB, reads: 1},
			config:      settings{noNearCopies: true, keepsDeleted: true},
			members:     churn{join: inB, crash: inA},
		},
		{
			name:   "kept delete, crash of the owner without a backup",
			tables: []tableSpec{ownA, bcB}, tableOrder: seq, switchAfter: crashed,
			calls:   workload{writes: ops{doDelete, doSet}, writers: inC, reads: 1},
			config:  settings{noNearCopies: true, keepsDeleted: true},
			members: churn{crash: inA},
		},
	}...)
}
