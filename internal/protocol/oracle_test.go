//go:build long

package protocol

// oracle knows which values a read that starts now must not return, from what callers were
// told. A value is the number of its write, and sets are bits. A failed write may take
// effect at any time, and a value may be forgotten at any time.
type oracle struct {
	stale  uint8    // values that are certainly overwritten
	seen   uint8    // values that were confirmed, or returned by a read
	before [5]uint8 // for each write: seen, when the write began
	wrong  bool     // a read has returned a stale value
}

// begun records that a write has started.
func (o *oracle) begun(w uint8) { o.before[w] = o.seen }

// done records that a write was confirmed.
func (o *oracle) done(w uint8) {
	o.stale |= o.before[w]
	o.seen |= 1 << w
}

// read records that a read returned w. Stale and older are the sets stale and seen from
// when the read began.
func (o *oracle) read(w, stale, older uint8) {
	o.wrong = o.wrong || stale>>w&1 == 1
	o.stale |= older&^(1<<w) | o.before[w]
	o.seen |= 1 << w
}

// with returns what is known in o or in p.
func (o oracle) with(p *oracle) oracle {
	o.stale |= p.stale
	o.seen |= p.seen
	for w := range o.before {
		o.before[w] |= p.before[w]
	}
	return o
}

const (
	staleHit  = "P1: a read returns what was overwritten before it began"
	lost      = "P2: an acknowledged Set is not readable at the owner"
	stuck     = "the owner does not become active"
	unheard   = "a call is never answered"
	unbacked  = "a backup does not have the owner's copy"
	restless  = "the cluster never comes to rest"
	kept      = "a copy is never freed"
	revived   = "a write has taken effect that must be refused"
	refused   = "a Set is refused although nothing was deleted"
	overtaken = "a Set is refused for a Delete that had returned before it began"
	miscount  = "not exactly one Delete has reported the value"
	undeleted = "a deletion that was answered Partial is never done"
)
