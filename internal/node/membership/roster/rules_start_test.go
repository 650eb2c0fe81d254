//go:build long

package roster

import (
	"slices"

	"github.com/peercache/peercache/internal/protocol"
)

// startRules concern nodes that start or stop together: crowds, waves and folders.
var startRules = map[string]func(*Roster) bool{
	"members-ignore-joiners": func(r *Roster) bool {
		r.Members.listCrowd()
		return !r.Members.DialsLater("f")
	},
	"few-joiners-dial-late": func(r *Roster) bool {
		r.Members.self.State = Joining
		r.Members.list('f', Joining, unmet)
		return !r.Members.DialsLater("f")
	},
	"crowd-dials-first-joiner": func(r *Roster) bool {
		return !r.Members.startsFirst(r.Members.list('A', Joining, unmet))
	},
	"crowd-dials-suspects": func(r *Roster) bool {
		r.Members.self.State = Joining
		r.Members.listCrowd()
		return r.Detector.IgnoresGossipOf('f')
	},
	"joiner-holds-table": func(r *Roster) bool {
		r.Members.self.State = Joining
		r.Await([]protocol.Member{'f'})
		r.Heard(t0, FromGossip, recordOf('f', Joining))
		return r.Effects(false).Table != nil
	},
	"folders-leave-one-by-one": func(r *Roster) bool {
		r.WillLeave()
		r.Heard(t0, FromItself, leavingTogether('b'))
		return r.Self().State == Leaving
	},
	"joint-leave-takes-all": func(r *Roster) bool {
		r.Heard(t0, FromItself, leavingTogether('b'))
		return r.Self().State == Active
	},
	"any-leave-is-joint": func(r *Roster) bool {
		r.WillLeave()
		r.Heard(t0, FromItself, recordOf('b', Leaving))
		return r.Self().State == Active
	},
	"leaves-with-stranger": func(r *Roster) bool {
		r.WillLeave()
		r.Heard(t0, FromItself, leavingTogether('f'))
		return r.Self().State == Active
	},
	"admitted-member-waits-for-wave": func(r *Roster) bool {
		r.ExpectWave(t0, map[protocol.Member]State{'f': Active, 'g': Active})
		r.Met(t0, recordOf('f', Active), Terms{Known: true, Served: true}, true, false)
		r.Effects(false)
		return slices.Contains(r.Table().Members, 'f')
	},
	"resumed-node-defers": func(r *Roster) bool {
		r.ExpectWave(t0, map[protocol.Member]State{'f': Active})
		r.Paused(1, t0, resumedAt)
		return r.admitsWhileBehind('f', Terms{})
	},
	"wave-holds-pending-table": func(r *Roster) bool {
		r.Met(t0, recordOf('f', Active), Terms{}, true, false)
		r.Effects(true)
		r.ExpectWave(t0, map[protocol.Member]State{'f': Active, 'g': Active})
		return slices.Contains(r.Effects(false).Table.Members, 'f')
	},
	"abandoned-wave-goes-on": func(r *Roster) bool {
		r.ExpectWave(t0, map[protocol.Member]State{'f': Active})
		r.GiveUpWave()
		r.Tick(t0, false)
		r.Effects(false)
		return !r.AwaitsWave()
	},
	"wave-members-are-strangers": func(r *Roster) bool {
		r.Members.self.State = Joining
		r.switchTable()
		r.ExpectWave(t0, map[protocol.Member]State{'a': Active, 'f': Active})
		r.Advance(Active)
		r.Met(t0, recordOf('f', Active), Terms{}, false, false)
		r.Effects(false)
		return r.Terms('f', true, false).Known
	},
}

// listCrowd adds the joiners f to j.
func (d *Directory) listCrowd() {
	for _, id := range "fghij" {
		d.list(protocol.Member(id), Joining, unmet)
	}
}

func leavingTogether(id protocol.Member) Record {
	rec := recordOf(id, Leaving)
	rec.Together = true
	return rec
}
