//go:build long

package roster

import (
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

var thirdVoterRules = map[string]func(*Pause) bool{
	"third-voter-is-not-awaited": func(p *Pause) bool {
		p.resumeAfterCrash()
		waits := judge(p.facts(false)).verdict == holdCopies
		p.members.list('c', Active, voter)
		return waits && judge(p.facts(false)).verdict == keepCopies
	},
	"awaits-admitted-third-voter": func(p *Pause) bool {
		p.resumeAfterCrash()
		p.members.list('c', Active, voter)
		p.members.table.Backups = 0
		p.noteTerms(Terms{}, true)
		return judge(p.facts(false)).verdict == dropCopies
	},
	"trusts-older-member": func(p *Pause) bool {
		return p.losesThirdVoterBy(func() { p.members.others['b'].Speaks.Minor = 13 })
	},
	"trusts-freed-seat": func(p *Pause) bool {
		return p.losesThirdVoterBy(func() { p.members.others['b'].lease.lastPing.Table++ })
	},
	"third-voter-during-merge": func(p *Pause) bool {
		return p.losesThirdVoterBy(func() { p.on(offered) })
	},
	"third-voter-just-admitted": func(p *Pause) bool {
		return p.losesThirdVoterBy(func() { p.completeAt = 0 })
	},
	"nonvoter-is-third-voter": func(p *Pause) bool {
		p.inTable = p.inTable[:2]
		return p.losesThirdVoterBy(func() { p.members.others['c'].standing = nonvoter })
	},
	"leaver-is-third-voter": func(p *Pause) bool {
		p.inTable = p.inTable[:2]
		return p.losesThirdVoterBy(func() { p.members.others['c'].State = Leaving })
	},
	"struck-member-is-third-voter": func(p *Pause) bool {
		p.dropThirdVoter()
		return p.losesThirdVoterBy(func() { p.losses.lost['c'].seat = struck })
	},
	"minority-has-third-voter": func(p *Pause) bool {
		p.dropThirdVoter()
		return p.losesThirdVoterBy(func() {
			p.losses.lose(fellSilent, 'd')
			p.beginAbsence(t0)
		})
	},
}

var consentRules = map[string]func(*Quorum) bool{
	"delists-without-consent": func(q *Quorum) bool {
		q.delistAllButB()
		b := q.members.others['b']
		b.lease.lastPing.HoldsSeats, b.lease.answeredAt = true, t0-time.Minute
		q.freeSeats(t0)
		waited := q.voters() == 5
		b.lease.answeredAt = t0
		return waited && q.goesOnWith()
	},
	"delists-under-old-table": func(q *Quorum) bool {
		q.delistAllButB()
		q.members.table.Members = []protocol.Member{'a', 'b', 'c'}
		return !q.goesOnWith()
	},
	"frees-seat-under-old-table": func(q *Quorum) bool {
		q.outwait('e')
		q.members.table.Members = append(q.members.table.Members, 'e')
		q.freeSeats(t0)
		q.freeSeats(t0)
		return q.voters() == 5
	},
	"votes-beside-another-table": func(q *Quorum) bool {
		for _, o := range q.members.others {
			o.standing, o.wasStruck = nonvoter, true
		}
		q.members.others['b'].lease.lastPing.Table++
		waited := !q.goesOnWith()
		q.members.others['b'].lease.lastPing.Table--
		return waited && q.goesOnWith()
	},
}

// losesThirdVoterBy begins a pause, and reports whether a third voter keeps b from serving alone only until the change.
func (p *Pause) losesThirdVoterBy(change func()) bool {
	b := p.members.others['b']
	b.lease.lastPing = codec.Ping{Patience: timing.DefaultPatience, HoldsSeats: len(p.losses.lost) > 0}
	p.begin(1, t0, resumedAt)
	hadOne := p.evidence().thirdVoter([]protocol.Member{'b'}) == 'c'
	change()
	return hadOne && p.evidence().thirdVoter([]protocol.Member{'b'}) == 0
}

// dropThirdVoter leaves only b in the table, while c is awaited.
func (p *Pause) dropThirdVoter() {
	p.inTable = p.inTable[:1]
	p.losses.lose(fellSilent, 'c')
}

// resumeAfterCrash ends a pause in which b has crashed, while c is still awaited.
func (p *Pause) resumeAfterCrash() {
	p.dropThirdVoter()
	p.losses.lost['c'].settled = true
	p.members.others['b'].lease.lastPing = codec.Ping{Patience: timing.DefaultPatience, HoldsSeats: true}
	p.begin(1, t0, resumedAt)
	p.losses.lose(portClosed, 'b')
}

func (q *Quorum) delistAllButB() {
	q.Listed(listingOf("bcde"))
	q.outwait('c', 'd', 'e')
	q.Listed(listingOf("b"))
}
