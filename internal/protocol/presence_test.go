package protocol

import "slices"

// A write of the kind 'p' is a Set that needs a value, and one of the kind 'n' needs that there is none.
// Both have a stamp. If the owner says that the condition does not hold, no attempt may ever be readable.

func unmet(kind byte, a *Answer) bool {
	return kind == 'p' && a.Status == Missing || kind == 'n' && a.Status == Changed && a.Exists
}

// answerCondition checks the answer to a repeated write when the owner gives it. A real caller hears only
// the answer to its last attempt, so an answer does not count while that attempt is on its way.
func (r *runner) answerCondition(w *world, id uint8, a *Answer) {
	o := &w.ops[id]
	last := func(p *packet) bool { return p.kind == aWrite && p.w == id && p.all }
	if o.repeated && o.state == waiting && unmet(r.sc.kinds[id-1], a) && !slices.ContainsFunc(w.packets, last) {
		o.doomed = true
	}
}

// hearCondition checks the answer to such a write.
func (r *runner) hearCondition(w *world, id uint8, a *Answer) {
	o, kind := &w.ops[id], r.sc.kinds[id-1]
	switch {
	case o.state != waiting && o.state != idle:
	case unmet(kind, a) && !o.repeated:
		o.doomed = true
	case kind == 'n' && a.Status == Written && !r.forgot(w):
		for u := range len(r.sc.kinds) {
			if r.sc.kinds[u] == 'n' && w.ops[u+1].state == acked {
				w.why = revived
			}
		}
	}
}

func presenceCases() []scenario {
	seq := [4][]int{{0}, {0, 1}, {0, 1}}
	crashed := [4][]need{nil, {hasCrashed}, {hasCrashed}}
	return []scenario{
		{name: "set-if-present + delete", tabs: []tab{ownAB}, seq: all(0), kinds: "spd", pre: true, who: inC, gets: 1, none: true},
		{name: "set-if-present on a lent value + clear", tabs: []tab{ownA}, seq: all(0), kinds: "spc", pre: true, nearPre: inC, who: inB, gets: 1},
		{name: "repeated set-if-present, delete, crash of the owner, backup", tabs: []tab{ownAB, bcBC}, seq: seq, need: crashed, kinds: "spd", pre: true, who: inC, none: true, crash: 1, retry: 1},
		{name: "two set-if-absent, backup", tabs: []tab{ownAB}, seq: all(0), kinds: "nn", who: inBC, gets: 1, none: true},
		{name: "repeated set-if-absent, set, expiry", tabs: []tab{ownA}, seq: all(0), kinds: "sn", pre: true, who: inB, none: true, expire: 1, retry: 1, ahead: inB},
		{name: "two repeated set-if-absent, crash of the owner, backup", tabs: []tab{ownAB, bcBC}, seq: seq, need: crashed, kinds: "nn", who: inC, none: true, crash: 1, retry: 1},
	}
}
