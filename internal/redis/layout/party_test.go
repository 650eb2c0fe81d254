package layout

import (
	"slices"
	"testing"
	"time"
)

// A node without Join starts alone, and writes a record of its own. Either may win when the others find it.
func TestOlderRecordOutlivesAMerge(t *testing.T) {
	for winner := range 2 {
		now := time.Unix(1e9, 0)
		parties := []*Party{{ID: "old", Layout: places("sess:=x")}, {ID: "lone", Layout: places("t=y")}}
		var records []*Record
		for _, p := range parties {
			now = now.Add(time.Second)
			records = append(records, p.See(p.Next(p.See(nil, now), now), now))
		}
		r := records[winner]
		for _, p := range slices.Repeat(parties, 2) {
			r = p.Next(p.See(r, now), now)
		}
		if !slices.Equal(r.InForce, parties[0].Layout) || !slices.Equal(r.Used, []Text{"x", "y"}) || len(r.Announcements) != 2 {
			t.Errorf("the record of %s has become %s", parties[winner].ID, r.Encode())
		}
	}
}

// While the record cannot be reached, nobody can oppose a claim or renew one. That silence is no consent.
func TestOutageOfTheRecordPutsNoClaimIntoForce(t *testing.T) {
	for _, opposedBefore := range []bool{false, true} {
		now := time.Unix(1e9, 0)
		old, changed := &Party{ID: "old", Layout: places("sess:=x")}, &Party{ID: "changed"}
		var r *Record
		round := func(p *Party) {
			now = now.Add(100 * time.Millisecond)
			r = p.See(p.Next(p.See(r, now), now), now)
			p.Purged = p.Own(r).Purge
		}
		round(old)
		round(changed)
		if opposedBefore {
			round(old)
			round(changed)
		}
		now = now.Add(2 * lapse)
		for range 5 { // the other listener is back half a second later
			round(changed)
		}
		if round(old); !slices.Equal(r.InForce, old.Layout) {
			t.Errorf("with opposedBefore %v the record has become %s", opposedBefore, r.Encode())
		}
	}
}

// A listener whose readings are slow takes each gap for an outage. It must still renew its claim.
func TestSlowListenerKeepsOpposing(t *testing.T) {
	now := time.Unix(1e9, 0)
	slow, changed := &Party{ID: "slow", Layout: places("sess:=x")}, &Party{ID: "changed"}
	var r *Record
	round := func(p *Party) {
		r = p.See(p.Next(p.See(r, now), now), now)
		p.Purged = p.Own(r).Purge
	}
	for end := now.Add(3 * lapse); now.Before(end); {
		round(slow)
		for next := now.Add(outage + Renew); now.Before(next); now = now.Add(100 * time.Millisecond) {
			if round(changed); !slices.Equal(r.InForce, slow.Layout) {
				t.Fatalf("the record has become %s", r.Encode())
			}
		}
	}
}
