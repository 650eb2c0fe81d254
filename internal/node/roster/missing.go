package roster

import (
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// A member that was lost may be alive, and come back without having heard what was
// deleted and cleared since. While such a member is missing, the store keeps more of
// its deletions (cache.Store.KeepDeletions). A node that joins later does not know the missing
// member. So members tell each other which ones they miss.
//
// A member that some Config.Join names, and that was never found, is missing too: others
// may have started without it. The record of the node with that Join says so.

const (
	// MissingFor is how long a lost member may be away and still find all deletions known
	// when it comes back. Gossip looks for it as long.
	MissingFor = 24 * time.Hour
	// RememberAfter is how much longer deletions are remembered after that, until all
	// members have merged their entries.
	RememberAfter = time.Minute
	// seekFor is how long a node seeks before it tells the others: most have found all
	// members earlier.
	seekFor = 10 * time.Second
	// MaxMissing bounds the list that members tell each other.
	MaxMissing = 1024
)

// Absence is a member that is missing.
type Absence struct {
	Record
	Until time.Duration // on this node's clock
}

// missingUntil is when a member stops being missing; 0: it is not.
func (g *departed) missingUntil() time.Duration {
	if g.ended || g.replaced || g.State < Active {
		return 0
	}
	return g.at + MissingFor
}

// Missing lists the members that this node or others miss.
func (r *Roster) Missing(now time.Duration) []Absence {
	list := slices.Collect(maps.Values(r.missing))
	for _, g := range r.gone {
		list = append(list, Absence{g.Record, g.missingUntil()})
	}
	list = slices.DeleteFunc(list, func(a Absence) bool { return now >= a.Until })
	return list[:min(len(list), MaxMissing)]
}

// Misses reports whether a member may come back that has not heard of all deletions.
func (r *Roster) Misses(now time.Duration) bool {
	mayLack := func(o *other) bool { return o.returned && !o.met || o.Seeks }
	return r.anyOther(mayLack) || r.seeks || len(r.Missing(now)) > 0
}

func (r *Roster) setKeepDeletions(now time.Duration) {
	if r.Misses(now) {
		r.forgetAt = now + RememberAfter
	}
	r.out.KeepDeletions = now < r.forgetAt
}

// OthersMiss takes in the members that another node misses, except those that this node
// knows more about.
func (r *Roster) OthersMiss(now time.Duration, list []Absence) {
	maps.DeleteFunc(r.missing, func(_ protocol.Member, a Absence) bool { return now >= a.Until })
	for _, a := range list {
		known := a.ID == r.self.ID || r.others[a.ID] != nil || r.gone[a.ID] != nil || r.runsAgain(&a.Record)
		if known || len(r.missing) >= MaxMissing {
			continue
		}
		a.Until = max(min(a.Until, now+MissingFor), r.missing[a.ID].Until)
		r.missing[a.ID] = a
	}
	r.setKeepDeletions(now)
}

// found notes that a member is here. An earlier process of its name at its address is
// gone for good.
func (r *Roster) found(rec *Record) {
	for _, g := range r.gone {
		if rec.replaces(&g.Record) {
			r.StopAwaiting(g.ID)
			g.replaced = true
		}
	}
	maps.DeleteFunc(r.missing, func(id protocol.Member, a Absence) bool { return id == rec.ID || rec.replaces(&a.Record) })
}

// runsAgain reports whether another process of a member's name runs at its address.
func (r *Roster) runsAgain(rec *Record) bool {
	return r.anyOther(func(o *other) bool { return o.replaces(rec) }) || r.self.replaces(rec)
}

// seekOn notes whether an entry of Join still leads to no member.
func (r *Roster) seekOn(now time.Duration, seeks bool) {
	r.seeks = r.seeks && seeks && now < MissingFor
	tell := r.seeks && now >= seekFor && r.self.InTable()
	if tell != r.self.Seeks {
		r.self.Seeks, r.out.Spread = tell, true
	}
}
