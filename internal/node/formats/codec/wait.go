package codec

import "time"

// WaitStep says what a Wait does.
type WaitStep int

const (
	// WaitBegins asks an owner to say when a key no longer has a version.
	WaitBegins WaitStep = iota
	// WaitCancelled takes that back.
	WaitCancelled
	// WaitOver is the owner's word that the key may have changed, or that it no longer serves it.
	WaitOver
	// WaitRefused says that the owner has no room for the wait.
	WaitRefused
)

// Wait is a one-way message about a wait for a change. All steps of a wait use one connection.
// A decoded Wait shares no bytes with its frame.
type Wait struct {
	Step WaitStep
	ID   uint64 // chosen by the node that waits

	// These are for WaitBegins.
	Cache, Key string
	Version    uint64        // 0: the key has no value
	For        time.Duration // after this time the wait is over anyway
	Removals   Removals
	Tags       []uint64 // of the key, if Removals are watched
}

// Removals are those that a key without a value has seen.
type Removals struct {
	Watched    bool   // a further one ends the wait
	Last       uint64 // see protocol.LastRemoval
	Generation uint64 // of the cache
}

// Precede reports whether r is watched, and lacks one of the removals in later.
func (r Removals) Precede(later Removals) bool {
	return r.Watched && (later.Last > r.Last || later.Generation > r.Generation)
}

func (w *Wait) fields(c *coder) {
	number(c, &w.Step)
	c.check(w.Step >= WaitBegins && w.Step <= WaitRefused)
	if fixed(c, &w.ID); w.Step != WaitBegins {
		return
	}
	name, key := view(w.Cache), view(w.Key)
	if c.key(&name, &key); !c.writes {
		w.Cache, w.Key = string(name), string(key)
	}
	c.check(len(name) > 0 && len(name) <= MaxCacheName)
	number(c, &w.Version)
	c.duration(&w.For)
	if w.Removals.Watched || !c.writes && c.More() {
		c.flags(&w.Removals.Watched)
		number(c, &w.Removals.Last)
		number(c, &w.Removals.Generation)
		if len(w.Tags) > 0 || !c.writes && c.More() {
			c.tags(&w.Tags)
		}
	}
}
