package roster

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// The nodes of a wave turn active or leaving at the same time, but their messages arrive one by one. Each would make a
// table, and each table would move slots. So the table keeps these nodes in their old states until all have changed, as if
// their messages were late. Any other change of the table's members ends that wait, so a failover never waits for a wave.

// WaveWait returns how long the table waits for the last of so many nodes. Many have much to tell each other.
func WaveWait(nodes int) time.Duration {
	return min(2*time.Second+time.Duration(nodes)*time.Second/2, 10*time.Second)
}

// wave is the change that the table waits for. The zero value waits for none.
type wave struct {
	steps map[protocol.Member]State // the state that each node is about to have; the map never changes
	until time.Duration
	over  bool
}

// ExpectWave notes that these nodes are about to turn Active or Leaving.
func (r *Roster) ExpectWave(now time.Duration, steps map[protocol.Member]State) {
	if r.AwaitsWave() || r.nextTable.wanted || r.isResuming() {
		return
	}
	r.wave = wave{steps: make(map[protocol.Member]State), until: now + WaveWait(len(steps))}
	for id, to := range steps {
		joins := to == Active && !slices.Contains(r.table.Members, id)
		leaves := to == Leaving && slices.Contains(r.table.Active, id)
		if joins || leaves {
			r.wave.steps[id] = to
		}
	}
}

// AwaitsWave reports whether the table waits for a wave.
func (r *Roster) AwaitsWave() bool { return len(r.wave.steps) > 0 }

// GiveUpWave ends that wait.
func (r *Roster) GiveUpWave() { r.wave.over = true }

func (r *Roster) tickWave(now time.Duration) {
	if now >= r.wave.until {
		r.GiveUpWave()
	}
}

// beforeWave returns a record as the table counts it.
func (r *Roster) beforeWave(rec *Record) *Record {
	to, inWave := r.wave.steps[rec.ID]
	if !inWave || rec.State != to {
		return rec
	}
	earlier := *rec
	earlier.State = to - 1
	return &earlier
}

// seatsWithWave reports whether a member that has just told its terms waits for the rest of its wave. Then neither it nor
// this node may begin to serve meanwhile, because the terms would no longer be true.
func (r *Roster) seatsWithWave(o *other, mine, theirs Terms) bool {
	if r.wave.steps[o.ID] != Active || r.isResuming() {
		return false
	}
	isNew := !theirs.Served && !o.returned && theirs.Drops == 0
	staysTrue := mine.Served || r.wave.steps[r.self.ID] == Active
	return isNew && staysTrue
}

// meetWaveAgain forgets the terms of the members that wait for their wave. They may have served during a pause of this node.
func (r *Roster) meetWaveAgain() {
	r.GiveUpWave()
	for _, o := range r.others {
		if o.waitsForWave {
			o.waitsForWave = false
			o.meeting = false
		}
	}
}

// finishWave lets the changes of the wave into the next table, if their wait is over.
func (r *Roster) finishWave() {
	if !r.AwaitsWave() || !r.wave.over && !r.waveIsComplete() && !r.changesWithoutWave() {
		return
	}
	isFirstTable := r.wave.steps[r.self.ID] == Active
	r.wave = wave{}
	var answeredAt time.Duration
	for _, o := range r.others {
		answeredAt = max(answeredAt, o.answeredAt)
	}
	for _, o := range r.others {
		if o.waitsForWave {
			o.seatedAt = max(o.seatedAt, answeredAt+1) // only later answers give it a vote, see quorum.go
			o.known = isFirstTable
			r.seat(o)
		}
	}
	r.changed()
}

func (r *Roster) changesWithoutWave() bool {
	if r.nextTable.anew || r.self.Together {
		return true
	}
	return r.nextTable.wanted && r.newTable().MembersDigest != r.table.MembersDigest
}

func (r *Roster) waveIsComplete() bool {
	for id, to := range r.wave.steps {
		if !r.hasStepped(id, to) {
			return false
		}
	}
	return true
}

func (r *Roster) hasStepped(id protocol.Member, to State) bool {
	if id == r.self.ID {
		return r.self.State >= to
	}
	o := r.others[id]
	if o == nil {
		return r.Gone(id)
	}
	return o.State >= to && (o.met || o.waitsForWave || !r.self.InTable())
}
