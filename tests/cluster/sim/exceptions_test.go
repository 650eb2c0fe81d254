package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// promise is a set of promises. A claim names all that it rests on.
type promise uint32

const (
	always    promise = 1 << iota // whatever happens, as long as the caller lives
	current                       // reads are current
	merged                        // after a partition, the last write of each key has won
	kept                          // no fault loses an entry
	mostKept                      // a partition loses some entries at most
	continued                     // a counter never restarts because its entry is out of reach
	unevicted                     // entries without a reserve stay
	reserved                      // entries within a reserve stay
	announced                     // the members know the running changes of local caches
	rightTime                     // ages are right, such as that of a deletion
	undelayed                     // copies travel quickly, so they expire with their original
	served                        // calls succeed
	admitted                      // no queue is full
	timely                        // calls keep their deadlines
	upgraded                      // no feature waits for the end of an upgrade
	supported                     // no call returns ErrUnsupported

	// intact is what a story needs whose entries must be there, and current.
	intact = current | kept
)

// An exception is a time in which docs/guarantees.md does not make some promises.
type exception struct {
	harness.Span
	lifts promise
	only  *process // nil: it holds for the calls of all
	why   string   // a section of that page, or a row of its table
	// passes says that it does no lasting harm, so it excuses no claim that ends after it.
	passes bool
}

const (
	// noticedWithin is how long after its end a fault may still split the cluster.
	noticedWithin = 5 * time.Second
	// briefly is safely below the default Patience, even if connections return late.
	briefly = 10 * time.Second
)

// exceptions says which exceptions apply, after all that has happened. Nothing else excuses a wrong result.
func (w *world) exceptions() (list []exception) {
	lift := func(p promise, in harness.Span, why string) {
		list = append(list, exception{Span: in, lifts: p, why: why})
	}
	ever := harness.Always[0]
	if w.fence > 0 {
		lift(served, harness.Span{To: w.formedAt}, "With a quorum: the first nodes lack it")
	}
	if w.with("full") {
		lift(unevicted, ever, "Full nodes")
	}
	if w.memory < ampleMemory {
		lift(unevicted|reserved, ever, "Full nodes")
		lift(admitted, ever, "Queues, in the reference: writes in flight")
	}
	if w.memory <= tinyMemory {
		lift(served, ever, "Full nodes: tombstones do not fit")
	}
	if !w.oldest().HasCacheMarks() {
		lift(upgraded, ever, "Upgrades: beside v0.6.0")
	}
	if w.older && w.minor == 0 {
		lift(supported|served, ever, "Upgrades: beside v0.1.0")
	}

	for _, i := range w.incidents {
		beside := func(k kind) bool { return len(w.around(i, k)) > 0 }
		if i.kind&(networkFault|memberFailed|clientCrash|pause|stopOfAll|noMember|noQuorum) != 0 {
			lift(served, harness.Span{From: i.From, To: min(i.To+healsWithin, w.healedAt)}, "What each failure does")
		}
		if i.kind&(networkFault|pause|stopOfAll|wrongClock) != 0 {
			late := harness.Span{From: i.From, To: i.To + min(i.To-i.From, time.Hour) + longestTTL + noticedWithin}
			list = append(list, exception{Span: late, lifts: undelayed, passes: true, why: "the protocol: a copy expires later by the time of its way"})
		}
		switch i.kind {
		case dead:
			list = append(list, exception{Span: i.Span, lifts: ^promise(0), only: i.of, why: "the caller is dead"})
		case outOfService:
			list = append(list, exception{Span: i.Span, lifts: served, only: i.of, why: "the caller is not in service"})
		case pause:
			list = append(list, exception{Span: i.Span, lifts: timely, only: i.of, why: "the caller is paused"})
		case wrongClock:
			lift(rightTime, ever, "Writes refused as a precaution: clock skew")
		case tooManyFailed, failedLeave:
			lift(kept|mostKept, i.Span, "two nodes fail at once; Trouble during a deploy")
		case crash, powerLoss:
			if beside(pause) {
				lift(kept|mostKept, i.Span, "The promises: a crash during another node's pause")
			}
		case noMember:
			saved := slices.ContainsFunc(w.around(i, stopOfAll), func(stop *incident) bool { return stop.saved })
			if !saved || beside(networkFault|memberFailed|pause) {
				lift(kept|mostKept|announced, i.Span, "all nodes stop")
			}
		case droppedInDoubt:
			afterAbsence := beside(networkFault|pause|powerLoss) && (!w.isBriefAbsence(i) || w.movesKeysOfAbsent(i))
			if afterAbsence || beside(noQuorum) && w.awaitsHostWithoutPower(i) {
				lift(kept|mostKept, harness.Span{From: i.From - monitorEvery, To: i.To}, "With a quorum; Lost entries: dropped_in_doubt")
			}
		case split:
			if !beside(networkFault | pause | noMember) {
				continue // nothing explains it
			}
			// One side does not know the near copies that the other has lent.
			in := harness.Span{From: i.From, To: i.To + harness.PlainLease(w.near)}
			nodesWent := beside(memberFailed) || w.leavesEntriesBehind(i)
			if nodesWent || w.isImpatient() && beside(pause) {
				lift(kept|mostKept, in, "nodes fail or restart during a partition; Upgrades: beside v0.4.0")
			}
			if w.fence > 0 {
				if from, ok := w.givesUpOnCopies(i); ok {
					misses := harness.Span{From: from, To: in.To}
					list = append(list, exception{Span: misses, lifts: kept | mostKept, passes: true, why: "With a quorum: misses after Patience"})
					if w.backups < i.members-w.fence {
						lift(continued, misses, "With a quorum: a write replaces the missing entry")
					}
				}
				continue
			}
			if nodesWent {
				lift(current|merged, in, "Stale reads: nodes crashed or restarted meanwhile")
			}
			if beside(memberFailed | lastOfSide) {
				lift(announced, in, "Stale reads: the nodes that know of a change are gone before the sides merge")
			}
			if beside(wrongClock) {
				lift(current|merged|kept, in, "Stale reads: the clocks differed")
			}
			if i.awake && beside(pause) {
				lift(current|kept, in, "Stale reads: a paused node resumed just as the others declared it dead")
			}
			if w.isBriefAbsence(i) {
				continue
			}
			if beside(networkFault) {
				lift(current|kept, in, "partition, no quorum set")
			} else if _, ok := w.givesUpOnCopies(i); ok || beside(noMember) {
				lift(kept, in, "Under overload: a longer silence is a partition")
			}
		}
	}
	return list
}

// around lists the incidents of some kinds that overlap i, or that have ended shortly before it.
func (w *world) around(i *incident, k kind) (list []*incident) {
	for _, o := range w.incidents {
		if o.kind&k != 0 && o.From <= i.To && i.From <= o.To+noticedWithin {
			list = append(list, o)
		}
	}
	return list
}

// leavesEntriesBehind reports whether a member has left during a split in which nodes no longer wait for each other.
func (w *world) leavesEntriesBehind(i *incident) bool {
	if len(w.around(i, departure)) == 0 || w.endsWithinPatience(i) {
		return false
	}
	_, givesUp := w.givesUpOnCopies(i)
	return w.fence == 0 || givesUp || len(w.around(i, lastOfSide)) > 0
}

func (w *world) isImpatient() bool { return !w.oldest().HasPatience() || w.patience != 0 }

// endsWithinPatience reports whether the faults around i only make nodes silent, and for less than Patience in all.
func (w *world) endsWithinPatience(i *incident) bool {
	faults := w.around(i, networkFault|pause|memberFailed|noMember)
	for _, f := range faults {
		if f.kind&(partition|pause) == 0 || f.To-faults[0].From >= briefly {
			return false
		}
	}
	return len(faults) > 0 && !w.isImpatient()
}

// isBriefAbsence reports whether the only fault around i is that a minority was silent for less than Patience.
func (w *world) isBriefAbsence(i *incident) bool {
	if !w.endsWithinPatience(i) {
		return false
	}
	faults, away := w.around(i, partition|pause), 0
	for _, f := range faults {
		away += len(f.hosts)
		isMinority := 2*away < f.members || 2*away == f.members && f.kind == pause // a paused half does not serve
		if !isMinority || f.From != faults[0].From {
			return false
		}
	}
	return true
}

// movesKeysOfAbsent reports whether a node was leaving when an absence around i began, or has left the minority.
func (w *world) movesKeysOfAbsent(i *incident) bool {
	for _, f := range w.around(i, partition|pause) {
		for _, d := range w.around(f, departure) {
			if d.To >= f.From && (d.From <= f.From || slices.Contains(f.hosts, d.of.host.Name())) {
				return true
			}
		}
	}
	return false
}

// awaitsHostWithoutPower reports whether the node of i may have waited for such a host until i began. The members may have
// rebuilt the backups long before. A node's own pause does not count towards its Patience.
func (w *world) awaitsHostWithoutPower(i *incident) bool {
	var until time.Duration
	for _, o := range w.incidents {
		switch {
		case o.From > i.From:
		case o.kind == silentAddress && o.To > i.From:
			until = max(until, o.From+cluster.DefaultPatience+noticedWithin)
		case o.kind == pause && o.of == i.of && o.From < until:
			until += min(o.To, i.From) - o.From
		}
	}
	return i.From < until && !w.isImpatient()
}

// givesUpOnCopies returns from when the members may no longer wait, if all copies of some entries are away during i.
func (w *world) givesUpOnCopies(i *incident) (from time.Duration, ok bool) {
	from, away := harness.ForEver, 0
	for _, f := range w.around(i, networkFault|pause) {
		away += len(f.hosts)
		if w.isImpatient() || f.kind == firewall {
			from = min(from, f.From)
		}
		from = min(from, f.From+briefly)
	}
	return from, away > w.backups && from <= i.To
}

// excuse returns why a claim was not promised, or "".
func excuse(exceptions []exception, c *claim) string {
	for _, e := range exceptions {
		if e.passes && (c.To > e.To || c.despiteMisses) {
			continue
		}
		needs := c.needs
		if c.readAt > 0 && c.readAt <= e.To {
			needs |= current
		}
		if e.lifts&needs != 0 && e.From <= c.To && c.From <= e.To && (e.only == nil || slices.Contains(c.used, e.only)) {
			return e.why
		}
	}
	return ""
}

// promised returns the periods in which promises hold for all living callers.
func promised(exceptions []exception, p promise) (periods []harness.Span) {
	from := time.Duration(0)
	for _, e := range slices.SortedFunc(slices.Values(exceptions), func(a, b exception) int { return cmp.Compare(a.From, b.From) }) {
		if e.lifts&p == 0 || e.only != nil {
			continue
		}
		if e.From > from {
			periods = append(periods, harness.Span{From: from, To: e.From})
		}
		from = max(from, e.To)
	}
	if from < harness.ForEver {
		periods = append(periods, harness.Span{From: from, To: harness.ForEver})
	}
	return periods
}
