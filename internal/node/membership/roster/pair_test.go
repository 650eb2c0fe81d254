//go:build long

package roster

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
)

// pair is two active members that lose and find each other at random. Their questions and
// answers may overtake each other, since each side has a connection of its own.
type pair struct {
	now  time.Duration
	ends [2]*end
	mail []letter
	log  []string
}

type end struct {
	*Roster
	other protocol.Member
	link  int  // the number of its connection to the other
	apart bool // the two were apart, and it has not taken its slots anew since
	tries bool // it tries the other until that answers
}

// letter has one member's terms for the other.
type letter struct {
	to     int
	from   Record
	terms  Terms
	answer bool
	link   int // of the member that has asked
}

func newPair() *pair {
	p := &pair{}
	for i, name := range []string{"a", "b"} {
		self := record(name, Joining)
		self.Speaks = codec.Protocol
		p.ends[i] = &end{Roster: New(self, false), other: member([]string{"b", "a"}[i])}
	}
	for i, e := range p.ends {
		e.Advance(Active)
		p.act(i)
		p.hear(1-i, FromGossip)
	}
	return p
}

func (p *pair) say(i int, what ...any) {
	p.log = append(p.log, fmt.Sprint(p.now, " ", p.ends[i].Members.self.Name, " ", fmt.Sprint(what...)))
}

// act does what a roster asks for.
func (p *pair) act(i int) {
	e := p.ends[i]
	todo := e.Effects(false)
	for _, d := range todo.Departed {
		p.say(i, "drops the other: ", d.Why)
		e.link++
		p.ends[0].apart, p.ends[1].apart = true, true
	}
	if todo.Table != nil && todo.Table.Anew {
		p.say(i, "takes all slots anew")
		e.apart = false
	}
	e.tries = e.tries || len(todo.Redial) > 0
	for range todo.Meet {
		p.ask(i)
	}
}

func (p *pair) ask(i int) {
	e := p.ends[i]
	p.mail = append(p.mail, letter{to: 1 - i, from: e.Members.self, terms: e.Terms(e.other, true, false), link: e.link})
}

func (p *pair) hear(i int, from Source) {
	p.ends[i].Heard(p.now, from, p.ends[1-i].Members.self)
	p.act(i)
}

// deliver takes a letter out of the mail. Answers come only on the connection of the
// question.
func (p *pair) deliver(k int) {
	l := p.mail[k]
	p.mail = append(p.mail[:k], p.mail[k+1:]...)
	e := p.ends[l.to]
	if l.answer && l.link != e.link {
		if e.Members.others[e.other] != nil {
			p.ask(l.to)
		}
		return
	}
	p.say(l.to, "hears ", l.terms)
	mine := e.Met(p.now, l.from, l.terms, true, false)
	p.act(l.to)
	if !l.answer {
		p.mail = append(p.mail, letter{to: 1 - l.to, from: e.Members.self, terms: mine, answer: true, link: l.link})
	}
}

// disturb lets something happen to one of the two.
func (p *pair) disturb(r *rand.Rand) {
	p.now += time.Second
	i := r.IntN(2)
	switch e := p.ends[i]; r.IntN(6) {
	case 0:
		e.Detector.Suspected(e.other)
		e.Verified(p.now, e.other, false)
		p.act(i)
	case 1:
		e.Refused(p.now, e.other)
		p.act(i)
	case 2:
		p.find(i)
	default:
		if len(p.mail) > 0 {
			p.deliver(r.IntN(len(p.mail)))
		}
	}
}

func (p *pair) find(i int) {
	p.hear(i, FromGossip)
	if e := p.ends[i]; e.tries {
		e.tries = false
		p.hear(i, FromDial)
	}
}

// Whatever has happened to two members: when they have found each other and all is said, both
// have taken their slots anew since they were apart, and each answers the other's pings.
func TestTwoMembersFindEachOther(t *testing.T) {
	for seed := range uint64(4000) {
		r, p := rand.New(rand.NewPCG(seed, 0)), newPair()
		for range r.IntN(14) {
			p.disturb(r)
		}
		for i := range p.ends {
			p.find(i)
		}
		for len(p.mail) > 0 {
			p.deliver(r.IntN(len(p.mail)))
		}
		for i, e := range p.ends {
			drops, seated := e.Members.Admitted(e.other)
			_, answers := p.ends[1-i].Quorum.Pinged(p.now, e.Self().ID, codec.Ping{Drops: drops})
			if e.apart || !seated || !answers {
				t.Fatalf("seed %d: %s has taken its slots anew: %v, has the other in its table: %v, gets answers: %v\n%s",
					seed, e.Members.self.Name, !e.apart, seated, answers, strings.Join(p.log, "\n"))
			}
		}
	}
}
