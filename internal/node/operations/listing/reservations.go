package listing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/registry"
)

// A local and a shared cache do not get each other's invalidations, so they must not have the same name. A node
// reserves a name before it asks the members about it. So if two nodes open a name at once as different kinds, at
// least one of them fails.

// Use is the kind of cache for which an application uses a name. It goes over the wire.
type Use string

// The uses of a name.
const (
	unused Use = "unused"
	Local  Use = "local"
	Shared Use = "shared"
)

// reservations has the names that the application here has opened, or is opening.
type reservations struct {
	mu     sync.Mutex // guards byName and the reservations in it
	byName map[string]*reservation
}

type reservation struct {
	use     Use
	opening int  // calls of ReserveName that have not returned
	isOpen  bool // a call of ReserveName has succeeded
}

// ReserveName calls open, unless a member uses the name for the other kind of cache (local or shared). It asks the
// members only until the name has been opened here. It ignores a member that does not answer, because a hung replica
// must not keep the others from starting.
func (ls *Lister) ReserveName(name string, use Use, open func() error) (err error) {
	wasOpen, err := ls.reservations.begin(name, use)
	if err != nil {
		return err
	}
	defer func() { ls.reservations.end(name, err == nil) }()
	if !wasOpen && !registry.IsOwn(name) {
		if err := ls.findOtherUse(name, use); err != nil {
			return err
		}
	}
	return open()
}

// AssumeShared lets a shared cache of this name open without asking the members.
func (ls *Lister) AssumeShared(name string) {
	if _, err := ls.reservations.begin(name, Shared); err == nil {
		ls.reservations.end(name, true)
	}
}

// findOtherUse returns an error if a member uses the name for the other kind of cache.
func (ls *Lister) findOtherUse(name string, use Use) (found error) {
	ctx, cancel := ls.timeForKind(context.Background())
	defer cancel()
	var mu sync.Mutex // guards found
	tasks.Each(slices.Values(ls.cfg.Members.Others()), func(m roster.Record) {
		if !m.InTable() { // that member has not started yet, so it will ask this node when it opens the cache
			return
		}
		answer, err := ls.askKind(ctx, m.Name, name, "")
		if err != nil && !errors.Is(ctx.Err(), context.Canceled) {
			ls.cfg.Log.Warn("cluster: a member has not said whether it uses a cache's name for the other kind of cache", "cache", name, "member", m.Name)
		}
		other := answer.Use
		if err != nil || other == unused || other == use {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		found = fmt.Errorf("cluster: the %s cache %q needs a new name: %s has a %s cache of that name, and neither would hear the other's invalidations",
			use, name, m.Name, other)
		cancel()
	})
	return found
}

func (cs *reservations) begin(name string, use Use) (wasOpen bool, err error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := cs.byName[name]
	if c == nil {
		c = &reservation{use: use}
		cs.byName[strings.Clone(name)] = c
	}
	if c.use != use {
		return false, fmt.Errorf("cluster: a local and a shared cache cannot both have the name %q", name)
	}
	c.opening++
	return c.isOpen, nil
}

func (cs *reservations) end(name string, isOpen bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := cs.byName[name]
	c.opening--
	c.isOpen = c.isOpen || isOpen
	if !c.isOpen && c.opening == 0 {
		delete(cs.byName, name)
	}
}

func (cs *reservations) useOf(name string) Use {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if c := cs.byName[name]; c != nil {
		return c.use
	}
	return unused
}
