//go:build long

package roster

import "testing"

func TestEachSignOfLifeCountsOnce(t *testing.T) {
	rec := recordOf('b', Active)
	for name, sign := range map[string]func(*Roster){
		"a ping":          func(r *Roster) { r.StillRuns(rec.ID) },
		"a member's list": func(r *Roster) { r.Heard(t0, FromOthers, rec) },
		"gossip":          func(r *Roster) { r.Heard(t0, FromGossip, rec) },
	} {
		r := New(recordOf('a', Active), false)
		r.Heard(t0, FromGossip, rec)
		r.Refused(t0, rec.ID)
		before := r.TakeSignOfLife(rec.ID)
		sign(r)
		first, second := r.TakeSignOfLife(rec.ID), r.TakeSignOfLife(rec.ID)
		if before || !first || second {
			t.Errorf("%s: %v before it, then %v and %v; want false, true, false", name, before, first, second)
		}
	}
}
