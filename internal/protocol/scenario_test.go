package protocol

import (
	"fmt"
	"time"
)

// scenario is a small case: its members, their tables, and what may happen. Members are
// numbered from 0 (A). Sets of members are bits.
type scenario struct {
	name  string
	group string
	tabs  []tab
	seq   [4][]int  // the tables that each member goes through
	need  [4][]need // what must happen before it leaves each table

	kinds   string // one letter for each write: see kindWord
	pre     bool   // write 1 is done at the start
	nearPre uint8  // members with a near copy at the start
	who     uint8  // members that may write
	getWho  uint8  // members that may read; 0: all
	gets    uint8  // how many reads may ask the owner
	load    bool   // a miss runs a loader
	none    bool   // there are no near copies
	extends bool   // their leases are extended (extension_test.go)

	joiner    uint8 // members that join
	leaver    uint8 // the member that leaves, + 1
	crash     uint8 // the member that crashes, + 1
	crash2    uint8 // another member that crashes, + 1
	rested    bool  // the second crash comes after all slots have their backups again
	restart   uint8 // the member that starts after the crash, + 1
	gone      bool  // the others may hear that the crashed process has ended
	evict     uint8 // how many entries or tombstones may be evicted
	evicts    uint8 // members that may evict; 0: all. With p2, the others must keep the entry
	floors    uint8 // how many evictions of other keys may raise a floor
	elsewhere bool  // those keys are of another cache
	raisers   uint8 // members whose floors these raise, under their first table; 0: all, at any time
	expire    uint8 // how many entries may expire
	retry     uint8 // how many writes a client may send again (with a stamp, or if it is careless)
	deadlines uint8 // how many deadlines may pass
	turns     uint8 // how many loaders may lose their turn because they are silent
	lose, dup uint8 // how many messages may be lost, or arrive twice
	stage     uint8 // members that copy the slot ahead from the owner of table 0
	strange   uint8 // members that take their slots again with their last table, because they meet strangers
	stopped   uint8 // strange ones that drop their copies then, because their process was stopped
	wakes     uint8 // the place in seq at which they do that instead; 0: the last
	large     bool  // a Sync carries no entries
	mute      uint8 // members whose messages are lost
	split     uint8 // members of the second side of a split
	cuts      bool  // no message passes between the sides for a while
	forgets   bool  // members no longer remember which ones they have removed
	fence     int   // Config.Fence
	unfenced  bool  // a member serves even without its quorum
	unwaited  bool  // the others do not wait until it has stopped
	untold    bool  // members do not announce their versions
	tellsB    bool  // B has heard of A's versions, and C has not
	ahead     uint8 // members whose clocks are ahead at the start
	sweeps    bool  // cleared entries are swept at once
	max       int   // limit of all queues; 0: a high one
	plain     bool  // the search leaves no event out (reduce_test.go)
	still     bool  // the search does not look for ways to rest
	slow      bool  // no message arrives at once
	p2        bool  // a confirmed Set must be readable at the end
	keeps     bool  // sets that do not depend on a read are refused after a delete (WriteCall.Keep)
	expires   bool  // deletes have WriteCall.Expires

	readsGoOn bool // some member must answer reads at every moment (frozen_test.go)

	untagged uint8 // writes whose values lack the tag (tags_test.go)
	spares   bool  // a Set that begins after the tag was invalidated must be readable at the end
	tagsStay bool  // a connection does not bring the tag before a Grant or a Sync
	careless bool  // a client sends any write again, although it may have been executed

	// See reader_test.go.
	backupReads bool    // backups answer reads
	renewals    uint8   // how many leases may be given after the first
	rereads     bool    // the caller of a refused write must not find the same value again
	lax         laxness // a condition for a lease that is left out
	older       uint8   // members that know no Validate

	// See pending_test.go and offer_test.go.
	unsure  uint8 // how often a backup may say Unsure although nothing was lost
	stray   uint8 // a member with an old copy that the owner has not seen
	cramped uint8 // members at which staged entries do not fit
	offers  bool  // backups keep the values of their own writes
	buries  bool  // a confirmed Delete must have left a tombstone

	// See resume_search_test.go.
	silent    uint8 // members that stop serving, and resume with their copies
	bypassed  bool  // they learn only that others have gone on without them
	noRemnant bool  // see Resume.BesideOlder

	crashesIf func(*world) bool // what must hold for the second crash; optional

	tables []*Table
}

// tab describes a Table.
type tab struct {
	members uint8
	owner   uint8 // member
	backups uint8
	leaving uint8
	joining uint8 // revocations and clears reach them
	digest  uint64
}

// need is what must happen before a member goes on to its next table.
type need uint8

const (
	nothing need = iota
	hasCrashed
	hasCrashed2
	bothCrashed
	hasRestarted
	hasLeft
	hasCut
	hasHealed
	wasOut       // all others have removed it
	wasBack      // all others have their last table
	isSettled    // the owner of its table serves the slot, or has gone on to a later table
	hasForgotten // A has deleted the key, and evicted the tombstone
	fellSilent   // the silent members have stopped serving
)

const (
	inA, inB, inC, inD = 1, 2, 4, 8
	inAB, inAC, inBC   = inA | inB, inA | inC, inB | inC
	inABC              = inA | inB | inC
)

func member(x uint8) Member { return Member(x) + 1 }
func index(m Member) uint8  { return uint8(m) - 1 }
func letter(x uint8) string { return string(rune('A' + x)) }
func letters(set uint8) (s string) {
	for x := range uint8(4) {
		if set>>x&1 == 1 {
			s += letter(x)
		}
	}
	return s
}

func membersOf(set uint8) []Member {
	list := make([]Member, 0, 4)
	for x := range uint8(4) {
		if set>>x&1 == 1 {
			list = append(list, member(x))
		}
	}
	return list
}

func (sc *scenario) prepare() {
	for i, t := range sc.tabs {
		digest := t.digest
		if digest == 0 {
			digest = uint64(i) + 1
		}
		place := append([]Member{member(t.owner)}, membersOf(t.backups)...)
		sc.tables = append(sc.tables, &Table{
			Digest: digest, Members: membersOf(t.members), Active: membersOf(t.members &^ t.leaving),
			Reach: membersOf(t.members | t.joining), Older: membersOf(t.members & sc.older), MaxNear: nearFor,
			Place: func(int) []Member { return place },
		})
	}
	if sc.getWho == 0 {
		sc.getWho = 15
	}
}

func (sc *scenario) limits() Shared {
	sh := Shared{
		MaxParked: 8, MaxQueued: 8, MaxLeases: 8, SyncBytes: 1 << 20, Tombstone: later, Resend: later,
	}
	if sc.max > 0 {
		sh.MaxParked, sh.MaxQueued, sh.MaxLeases = sc.max, sc.max, sc.max
	}
	if sc.extends {
		sh.Extensions = extensionsUntil(now + later)
	}
	sh.Fenced = sc.fence > 0
	if sc.backupReads {
		sh.Readers = new(backupLeases) // each node puts its own here
	}
	if sc.silent != 0 {
		sh.MayServe = func() bool { return true } // each node puts its own here
	}
	if sc.large {
		sh.SyncBytes = 0
	}
	return sh
}

// evictingCache returns the cache of the other keys that are evicted.
func (sc *scenario) evictingCache() uint32 {
	if sc.elsewhere {
		return otherCache
	}
	return ref.Cache
}

// near returns the length of leases.
func (sc *scenario) near() time.Duration {
	if sc.none {
		return 0
	}
	return nearFor
}

// begin returns the first world. The first tables are settled, the first write and near
// copies are there, older leases have ended, and joiners are on their way.
func (r *runner) begin() *world {
	sc := r.sc
	w := &world{core: core{
		gets: sc.gets, evict: sc.evict, floors: sc.floors, expire: sc.expire, retry: sc.retry,
		deadlines: sc.deadlines, lose: sc.lose, dup: sc.dup, turns: sc.turns,
		lostOne: sc.split != 0, renewals: sc.renewals, unsure: sc.unsure,
	}}
	for x := range w.nodes {
		w.nodes[x] = nobody
		if len(sc.seq[x]) > 0 && int(sc.restart) != x+1 {
			n := r.newNode(uint8(x))
			if sc.split != 0 {
				n.clock.self = uint64(n.shared.Self)
			}
			if sc.ahead>>x&1 == 1 {
				n.clock.last = 100
			}
			w.nodes[x] = r.settle(n)
		}
	}
	setup := func(x uint8, f func(n *node)) {
		r.local(w, x, atOnce, 0, f)
		for r.finish(w); len(w.packets) > 0; {
			w = r.apply(w, step{kind: deliver, p: w.packets[0]})
		}
	}
	joins := func(x uint8) bool { return !w.nodes[x].alive || sc.joiner>>x&1 == 1 }
	for x := range uint8(4) {
		if !joins(x) {
			setup(x, r.firstTable(x))
		}
	}
	for x := range uint8(4) {
		if !joins(x) {
			setup(x, func(n *node) { n.slot.oldLeasesEnd = 0 })
		}
	}
	owner := sc.tabs[sc.seq[firstOf(sc)][0]].owner
	if sc.pre {
		w.begun(1)
		w.ops[1] = op{state: waiting, client: owner, target: owner}
		setup(owner, func(n *node) {
			c := WriteCall{Call: writeCall(1), Ref: ref, Value: values[1], Tags: sc.tagsOf(1), Deadline: never}
			sc.asAdd(&c, 1)
			n.slot.Write(c, now, &r.out)
		})
		if w.ops[1].state != acked {
			panic(fmt.Sprintf("%s: the first write failed", sc.name))
		}
	}
	if sc.fence > 0 && !sc.pre { // a member announces its versions long before it makes them
		r.announce(w, 0, 200)
	}
	if sc.split&sc.tabs[0].backups != 0 { // both sides know of the first write
		w.know[0], w.know[1] = w.know[0].with(&w.know[1]), w.know[1].with(&w.know[0])
	}
	w = r.readBefore(w)
	for x := range uint8(4) {
		if sc.backupReads && !joins(x) {
			r.lease(w, x)
		}
		if sc.stray>>x&1 == 1 {
			r.leaveStray(w, x)
		}
	}
	for x := range uint8(4) {
		if w.nodes[x].alive && joins(x) {
			r.local(w, x, atOnce, 0, r.firstTable(x))
		}
	}
	r.finish(w)
	return w
}

func firstOf(sc *scenario) uint8 {
	for x := range uint8(4) {
		if len(sc.seq[x]) > 0 && sc.joiner>>x&1 == 0 {
			return x
		}
	}
	return 0
}

// readBefore lets members read the first write, so that they have near copies at the start.
func (r *runner) readBefore(w *world) *world {
	for x := range uint8(4) {
		if r.sc.nearPre>>x&1 == 1 {
			keep := w.gets
			w.gets = 1
			w = r.apply(w, step{kind: startGet, x: x})
			for len(w.packets) > 0 {
				w = r.apply(w, step{kind: deliver, p: w.packets[0]})
			}
			w.gets = keep
			if !w.nodes[x].mem.has[1] {
				panic(fmt.Sprintf("%s: no near copy at %s", r.sc.name, letter(x)))
			}
		}
	}
	return w
}
