package protocol

import "slices"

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
	return sc.keeps || sc.stamps() || slices.Contains([]byte(sc.kinds), 'i')
}

// forgot reports whether a value may be gone although a read comes after its write.
func (r *runner) forgot(w *world) bool {
	for id := range len(r.sc.kinds) {
		if k := r.sc.kinds[id]; (k == 'd' || isClear(k)) && w.ops[id+1].state != unborn {
			return true
		}
	}
	return r.sc.split != 0 || w.crashed || w.evict < r.sc.evict || w.expire < r.sc.expire
}

// newNode returns a member that has just started.
func (r *runner) newNode(x uint8) *node {
	n := newNode(member(x), r.sc.limits(), r.sc.sweeps)
	n.mem.tracks = r.sc.depends() || r.sc.offers || r.sc.buries
	if r.sc.offers {
		n.clock.step = 4 // there are two backups at most
	}
	if r.sc.touches() {
		n.clock.step, n.shared.MarksLoads = r.sc.stepOfClocks(), true
	}
	n.mem.cramped = r.sc.cramped>>x&1 == 1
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
	if !slices.Contains([]byte(r.sc.kinds), 'i') {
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
	if r.sc.kinds[id-1] == 'a' { // it overwrites nothing
		o.on, o.later, o.spared = w.know[0].seen, w.know[0].stale, r.spares(w)
		return
	}
	if r.sc.kinds[id-1] == 'k' { // nor does a Touch
		return
	}
	w.begun(id)
	r.overtakesRefresh(w, id)
	if r.enc.tags {
		r.startsWithTags(w, id)
	}
	if r.sc.kinds[id-1] == 'i' {
		l := w.sides[x].learnt
		o.basis, o.on, o.later = l.basis, l.value, l.later
	}
	if r.sc.stamped(id) {
		r.stamp(w, x, id)
	}
	for u := range w.ops {
		o.doomed = o.doomed || w.ops[u].state == acked && r.forbids(w, uint8(u), id)
	}
}

// forbids reports whether a write must not take effect after u.
func (r *runner) forbids(w *world, u, id uint8) bool {
	switch o := &w.ops[id]; {
	case u == id || u == 0 || id == 0 || int(id) > len(r.sc.kinds):
		return false
	case r.sc.kinds[id-1] == 's':
		return r.sc.keeps && (r.sc.kinds[u-1] == 'd' && !r.sc.expires || r.sc.kinds[u-1] == 't') && o.state == unborn
	case r.sc.kinds[id-1] == 'p': // its scenarios store no value after these
		return r.sc.kinds[u-1] == 'd' || isClear(r.sc.kinds[u-1])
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
		{name: "set-if, stable", tabs: []tab{ownA}, seq: all(0), kinds: "sii", who: inBC, gets: 2, none: true},
		{name: "set-if on a value", tabs: []tab{ownA}, seq: all(0), kinds: "sii", pre: true, who: inBC, gets: 2},
		{name: "set-if + delete", tabs: []tab{ownA}, seq: all(0), kinds: "sid", who: inBC, gets: 1, none: true},
		{name: "set-if + clear", tabs: []tab{ownA}, seq: all(0), kinds: "sic", who: inBC, gets: 1, none: true},
		{name: "set-if on a lent value + clear", tabs: []tab{ownA}, seq: all(0), kinds: "sic", pre: true, nearPre: inC, who: inB, gets: 1},
		{name: "set-if, eviction", tabs: []tab{ownA}, seq: all(0), kinds: "si", who: inBC, gets: 1, none: true, evict: 1},
		{name: "set-if, expiry", tabs: []tab{ownA}, seq: all(0), kinds: "si", who: inBC, gets: 1, none: true, expire: 1},
		{name: "set-if, join", tabs: []tab{abA, ownC}, seq: join(), kinds: "si", who: inAB, gets: 1, none: true, joiner: inC},
		{name: "set-if, A->C->A", tabs: []tab{{members: inAC, owner: 0}, {members: inAC, owner: 2}}, seq: [4][]int{{0, 1, 0}, nil, {0, 1, 0}}, kinds: "si", who: inAC, gets: 1, none: true, evict: 1},
		{name: "set-if, backup", tabs: []tab{{members: inABC, owner: 0, backups: inB}}, seq: all(0), kinds: "si", who: inBC, gets: 1, none: true},
		{name: "set-if, backup, eviction", tabs: []tab{{members: inABC, owner: 0, backups: inB}}, seq: all(0), kinds: "si", who: inBC, gets: 1, none: true, evict: 1, evicts: inA},
		{name: "set-if, crash of the owner, backup", tabs: []tab{{members: inABC, owner: 0, backups: inB}, {members: inBC, owner: 1, backups: inC}}, seq: seq, need: crashed, kinds: "si", who: inC, gets: 1, none: true, crash: 1},
		{name: "set-if, crash of the owner, its clock was ahead", tabs: []tab{ownA, bcB}, seq: seq, need: crashed, kinds: "si", who: inC, gets: 1, none: true, crash: 1, ahead: inA},
		{name: "kept delete", tabs: []tab{ownA}, seq: all(0), kinds: "sds", pre: true, who: inBC, gets: 1, keeps: true},
		{name: "kept delete, set-if over it", tabs: []tab{ownA}, seq: all(0), kinds: "dis", who: inB, gets: 1, none: true, keeps: true},
		{name: "kept delete, clear", tabs: []tab{ownA}, seq: all(0), kinds: "dcs", who: inBC, gets: 1, keeps: true},
		{name: "kept delete, set-if over it, clear", tabs: []tab{ownA}, seq: all(0), kinds: "dics", who: inB, gets: 1, none: true, keeps: true},
		{name: "kept delete, set-if over it, clear, join", tabs: []tab{abA, ownC}, seq: join(), kinds: "dics", who: inB, gets: 1, none: true, keeps: true, joiner: inC},
		{name: "kept delete, set-if over it, clear, backup, crash of the owner", tabs: []tab{{members: inABC, owner: 0, backups: inB}, {members: inBC, owner: 1, backups: inC}}, seq: seq, need: crashed, kinds: "dics", who: inC, gets: 1, none: true, keeps: true, crash: 1},
		{name: "no delete, clear", tabs: []tab{ownA}, seq: all(0), kinds: "scs", pre: true, who: inBC, gets: 1, keeps: true},
		{name: "no delete, clear, backup, join", tabs: []tab{{members: inAB, owner: 0, backups: inB}, {members: inABC, owner: 2, backups: inA}}, seq: join(), kinds: "scs", pre: true, who: inB, gets: 1, none: true, keeps: true, joiner: inC},
		{name: "kept delete, eviction", tabs: []tab{ownA}, seq: all(0), kinds: "ds", who: inB, gets: 1, keeps: true, evict: 2},
		{name: "kept delete, join", tabs: []tab{abA, ownC}, seq: join(), kinds: "ds", who: inAB, gets: 1, keeps: true, joiner: inC, evict: 1},
		{name: "kept delete, join, set-if over it", tabs: []tab{abA, ownC}, seq: join(), kinds: "dis", who: inB, gets: 1, none: true, keeps: true, joiner: inC},
		{name: "kept delete, copied ahead, set-if over it, expiry", tabs: []tab{{members: inAB, owner: 0, joining: inC}, ownC}, seq: [4][]int{{0, 1}, {0, 1}, {0, 1}}, kinds: "dis", who: inB, gets: 1, none: true, keeps: true, joiner: inC, stage: inC, large: true, expire: 1},
		{name: "kept delete, contents fetched, eviction", tabs: []tab{abA, ownC}, seq: join(), kinds: "ds", who: inA, gets: 1, none: true, keeps: true, joiner: inC, large: true, evict: 1},
		{name: "kept delete, backup, crash of the owner", tabs: []tab{{members: inABC, owner: 0, backups: inB}, {members: inBC, owner: 1, backups: inC}}, seq: seq, need: crashed, kinds: "ds", who: inC, gets: 1, none: true, keeps: true, crash: 1},
		{name: "kept delete, backup, eviction, crash of the owner", tabs: []tab{{members: inABC, owner: 0, backups: inB}, {members: inBC, owner: 1, backups: inC}}, seq: seq, need: crashed, kinds: "ds", who: inC, gets: 1, none: true, keeps: true, crash: 1, evict: 1, evicts: inB},
		{name: "kept delete, eviction, load that does not end, backup, crash of the owner", tabs: []tab{{members: inABC, owner: 0, backups: inB}, {members: inBC, owner: 1, backups: inC}}, seq: seq, need: crashed, kinds: "ds", who: inC, getWho: inC, gets: 1, load: true, none: true, keeps: true, crash: 1, evict: 1, evicts: inA},
		{name: "kept delete, set-if over it, backup, expiry, crash of the owner", tabs: []tab{{members: inABC, owner: 0, backups: inB}, {members: inBC, owner: 1, backups: inC}}, seq: seq, need: crashed, kinds: "dis", who: inC, gets: 1, none: true, keeps: true, crash: 1, expire: 1},
		{name: "kept delete, crash of the owner, the next one joins", tabs: []tab{{members: inA, owner: 0}, abA, {members: inBC, owner: 2}}, seq: [4][]int{{0, 1}, {1, 2}, {2}}, need: [4][]need{nil, {hasCrashed}}, kinds: "ds", who: inB, gets: 1, none: true, keeps: true, joiner: inBC, crash: 1},
		{name: "kept delete, crash of the owner during the handoff", tabs: []tab{abA, abB, onlyB}, seq: [4][]int{{0, 1}, {0, 1, 2}}, need: [4][]need{nil, {nothing, hasCrashed}}, kinds: "ds", who: inB, gets: 1, none: true, keeps: true, joiner: inB, crash: 1},
		{name: "kept delete, crash of the owner without a backup", tabs: []tab{ownA, bcB}, seq: seq, need: crashed, kinds: "ds", who: inC, gets: 1, none: true, keeps: true, crash: 1},
	}...)
}
