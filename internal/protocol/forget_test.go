//go:build long

package protocol

import "testing"

// A backup has dropped its copy after a stop, and the owner takes the slot again. Then the backup gets a
// new copy, and confirms writes.
func TestBackupForgets(t *testing.T) {
	sc := scenario{tables: []tableSpec{{members: inAB, owner: nodeA, backups: inB}}}
	sc.prepare()
	nodes := []*node{newNode(member(0), sc.limits(), false), newNode(member(1), sc.limits(), false)}
	a, b := nodes[0], nodes[1]
	var answers []Answer
	event := func(at *node, f func(out *Out)) {
		type packet struct {
			from Member
			Envelope
		}
		var open []packet
		var take func(n *node, out *Out)
		take = func(n *node, out *Out) {
			answers = append(answers, out.Answers...)
			for _, e := range out.Messages {
				open = append(open, packet{n.shared.Self, e})
			}
			for _, f := range out.Fetches {
				var out Out
				n.slot.Fetched(f, &Piece{Items: nodes[index(f.From)].slot.Content(now), Last: true}, now, &out)
				take(n, &out)
			}
		}
		var out Out
		f(&out)
		take(at, &out)
		for len(open) > 0 {
			p := open[0]
			open = open[1:]
			var out Out
			n := nodes[index(p.To)]
			n.slot.Handle(p.from, &p.Message, now, &out)
			take(n, &out)
		}
	}
	for _, n := range nodes {
		event(n, func(out *Out) { n.slot.Switch(sc.built[0], false, now, out) })
	}
	event(a, func(out *Out) { a.slot.Write(set(1, 1, never), now, out) })

	event(b, func(out *Out) {
		version := b.mem.entries[0].Version
		b.slot.Forget(out)
		if got := b.slot.history.freed; len(got) != 1 || got[0].Floor.Highest() != version { // a later entry of another member must stay
			t.Errorf("the floors are %v, and the newest entry had version %d", got, version)
		}
		b.slot.Switch(sc.built[0], true, now, out)
	})
	event(a, func(out *Out) { a.slot.Switch(sc.built[0], true, now, out) })
	if !a.slot.Safe() || b.mem.Digest(0, 1) != a.mem.Digest(0, 1) {
		t.Errorf("the backup has no new copy: %+v, want %+v", b.mem.entries[0], a.mem.entries[0])
	}
	event(a, func(out *Out) { a.slot.Write(set(2, 2, never), now, out) })
	if len(answers) != 2 || answers[1].Status != Written {
		t.Errorf("answers %+v", answers)
	}
}
