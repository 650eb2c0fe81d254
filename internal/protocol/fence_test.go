//go:build long

package protocol

import (
	"slices"
	"testing"
)

// A loses its backup B, and D becomes the backup. C holds nothing, but with the fence it must have dropped B before a write
// is confirmed. Otherwise B and C could later serve B's copy, and nobody would know that it is old.
func TestQuorumHearsOfALostBackup(t *testing.T) {
	for _, fenced := range []bool{false, true} {
		sc := scenario{tables: []tableSpec{
			{members: inABC | inD, owner: nodeA, backups: inB},
			{members: inAC | inD, owner: nodeA, backups: inD},
		}}
		sc.prepare()
		shared := sc.limits()
		shared.Fenced = fenced
		n := newNode(member(0), shared, false)
		var out Out
		n.slot.Switch(sc.built[0], false, now, &out)
		for _, e := range sent(&out, Take) {
			n.slot.Handle(e.To, &Message{Kind: Grant, Nonce: e.Message.Nonce}, now, &out)
		}
		confirmSyncs(n, &out)
		out.Reset()

		n.slot.Switch(sc.built[1], false, now, &out)
		confirmSyncs(n, &out)
		asksC := slices.ContainsFunc(sent(&out, Sync), func(e Envelope) bool { return e.To == member(2) })
		if asksC != fenced || n.slot.syncer.isSyncing() != fenced {
			t.Errorf("fenced %v: C is asked: %v, and writes wait: %v", fenced, asksC, n.slot.syncer.isSyncing())
		}
	}
}
