//go:build long

package roster

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/peercache/peercache/internal/timing"
)

// recordRules concern what a node takes from a record, and what it passes on.
var recordRules = map[string]func(*Roster) bool{
	"lost-member-needs-no-signature": func(r *Roster) bool {
		r.Refused(t0, 'b')
		last, leaveNotice := recordOf('b', Active), recordOf('b', Left)
		return r.Members.Has(&last) && !r.Members.Has(&leaveNotice)
	},
	"confirmed-hearsay-is-not-dialed": func(r *Roster) bool {
		r.Heard(t0, FromOthers, recordOf('f', Active))
		r.Effects(false)
		r.Heard(t0, FromGossip, recordOf('f', Active))
		return slices.ContainsFunc(r.Effects(false).Others, func(c Contact) bool { return c.ID == 'f' && c.Connect })
	},
	"rumor-ends-silence": func(r *Roster) bool {
		b, f := r.Members.others['b'], r.Members.list('f', Joining, unmet)
		b.watch.silent, f.watch.silent = beat, beat
		r.Heard(t0, FromOthers, b.Record, f.Record)
		return b.watch.silent == beat && f.watch.silent == beat
	},
	"passes-on-record-before-reset": func(r *Roster) bool {
		b := recordOf('b', Active)
		b.Resets, b.Raw = 1, "reset"
		r.Heard(t0, FromOthers, b)
		r.Heard(t0, FromGossip, recordOf('b', Active))
		return r.Members.Has(&b)
	},
	"passes-on-earlier-age": func(r *Roster) bool {
		b := recordOf('b', Active)
		b.Age, b.Raw = oldAge, "old"
		r.Heard(t0, FromOthers, b)
		r.Heard(t0, FromGossip, recordOf('b', Active))
		return r.Members.Has(&b)
	},
	"hearsay-beats-own-record": func(r *Roster) bool {
		r.Members.others['b'].Age = oldAge
		for _, stale := range []Record{r.Members.others['b'].Record, r.Members.list('f', Joining, unmet).Record} {
			own := stale
			own.Seeks, own.Raw = true, "seeks"
			r.Heard(t0, FromItself, own)
			r.Heard(t0, FromOthers, stale)
			if !r.Members.Has(&own) {
				return false
			}
		}
		return true
	},
	"new-member-goes-unnoticed": func(r *Roster) bool {
		r.Heard(t0, FromGossip, recordOf('f', Joining))
		return len(r.Effects(false).Found) == 1
	},
	"clients-keep-old-address": func(r *Roster) bool {
		r.Move("elsewhere:1", "elsewhere:2")
		e := r.Effects(false)
		return e.Table != nil && e.Spread && r.Self().Peer == "elsewhere:2"
	},
	"joiner-ignores-own-failover": func(r *Roster) bool {
		r.Members.self.State, r.Members.self.Failover = Joining, timing.Max
		return r.newTable().Times.Failover == timing.Max
	},
	"digest-differs-from-releases": func(r *Roster) bool {
		const released = "\x01a" + "\x00\x00\x00\x00\x00\x00\x00a" + "\x02" + "\x00" // name, incarnation, state, resets
		return digest([]*Record{&r.Members.self}) == xxhash.Sum64String(released)
	},
}
