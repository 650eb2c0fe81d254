package roster

import (
	"time"

	"github.com/peercache/peercache/internal/node/formats/compat"
)

// A member of protocol 5.11 serves with half of the members, and alone after the patience. No rule of the others can keep it from
// that, so beside it all nodes follow its rules. A lost member then counts only while it is awaited.
//
// Two halves need not have a member in common. Suppose that a is cut off while d is paused, and b and c go on as a half. When
// d resumes, its answers would let a serve what b and c have overwritten. So a half can keep a quorum, but a node whose
// quorum has lapsed needs the answers of a majority, or of all members that it has not dropped. A half suffices again
// when it has answered for the whole patience, because the others may be too slow for ever, and never silent.

// isBesideOlder reports whether the rules of this file apply.
func (d *Directory) isBesideOlder() bool {
	return d.olderFor > 0 || !compat.DerivesQuorum(d.self.Speaks)
}

// noteOlderMembers is called at each beat and each admission. The rules outlast the last older member by the patience. Otherwise
// it would matter in which order a node drops the members behind a partition.
func (d *Directory) noteOlderMembers(ran time.Duration) {
	d.olderFor = max(d.olderFor-ran, 0)
	if d.anyOther(func(o *other) bool { return o.InTable() && !compat.DerivesQuorum(o.Speaks) }) {
		d.olderFor = d.Patience()
	}
}

// halfOf returns the least number that is half of so many members.
func halfOf(members int) int { return (members + 1) / 2 }

// lapse is a time in which half of the members are no quorum.
type lapse struct {
	open     bool          // too few members had answered at some time, and not enough have since
	waitLeft time.Duration // how much longer half must answer without a break to be enough
}

// olderSize is size beside an older member.
func (q *Quorum) olderSize() int {
	size := halfOf(q.voters())
	if !q.lapse.open || q.lapse.waitLeft == 0 || size < 2 {
		return size
	}
	majority := q.voters()/2 + 1
	present := 1 + q.members.countOthers(q.votes)
	return max(size, min(majority, present))
}

// beginLapse is called before an answer counts.
func (q *Quorum) beginLapse(now time.Duration) {
	if q.members.self.Fence > 0 || !q.members.isBesideOlder() {
		q.lapse = lapse{}
		return
	}
	if !q.lapse.open || q.answering(now) < halfOf(q.voters()) {
		q.lapse.waitLeft = q.members.Patience()
	}
	q.lapse.open = q.lapse.open || q.answering(now) < q.announced
}

// endLapse is called after an answer has counted.
func (q *Quorum) endLapse(now time.Duration) {
	if q.lapse.open {
		q.announce(false)
		q.lapse.open = q.answering(now) < q.announced
	}
}

// spend notes that this node has run on time for a while.
func (l *lapse) spend(ran time.Duration) { l.waitLeft = max(l.waitLeft-ran, 0) }
