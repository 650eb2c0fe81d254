package codec

import "time"

// WaitStep says which step of a wait for a key's change a Wait message is.
type WaitStep int

const (
	// WaitBegins asks an owner to report when a key no longer has the version in Wait.Version.
	WaitBegins WaitStep = iota
	// WaitCancelled tells the owner that the sender has stopped waiting.
	WaitCancelled
	// WaitOver is the owner's notice that the key may have changed, or that the owner no longer serves the key.
	WaitOver
	// WaitRefused says that the owner has no room for the wait.
	WaitRefused
)

// Wait is a one-way message about a wait for a change. All steps of a wait use one connection.
// A decoded Wait shares no bytes with its frame.
type Wait struct {
	Step WaitStep
	ID   uint64 // chosen by the node that waits

	// These fields are set only with WaitBegins.
	Cache, Key string
	Version    uint64        // 0: the key has no value
	For        time.Duration // after this time the wait is over anyway
	Removals   Removals
	Tags       []uint64 // the key's tags, if Removals.Watched is set
}

// Removals identifies the last delete, tag invalidation and clear of a key without a value, so that a
// waiter can notice another one.
type Removals struct {
	Watched    bool   // another delete, invalidation or clear ends the wait
	Last       uint64 // the version of the last delete or tag invalidation, see protocol.LastRemoval
	Generation uint64 // the cache's generation, which each clear raises
}

// Precede reports whether r is watched, and later shows a delete, an invalidation or a clear that has happened since r.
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
