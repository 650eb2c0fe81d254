package gossip

import (
	"errors"
	"slices"
	"sync/atomic"
	"syscall"

	"github.com/peercache/peercache/internal/address"
)

// TrySeeds looks Config.Join up again, and exchanges state with the nodes at its addresses, except those that skip
// names. It reports whether no other node can run there: each name was looked up, and each address has answered or refused.
func (g *Gossip) TrySeeds(skip func(addr string) bool) (complete bool) {
	if !g.use() {
		return false
	}
	defer g.uses.Done()
	g.resolveAll()
	var inDoubt atomic.Bool
	var addrs []string
	for _, s := range g.Seeds() {
		switch {
		case s.Addr == "" && s.MayRun:
			inDoubt.Store(true)
		case s.Addr != "" && s.Addr != g.Addr() && !skip(s.Addr):
			addrs = append(addrs, s.Addr)
		}
	}
	slices.Sort(addrs)
	inParallel(slices.Compact(addrs), func(addr string) {
		if !isSettled(g.ask(addr)) {
			inDoubt.Store(true)
		}
	})
	return !inDoubt.Load()
}

// isSettled reports whether an attempt has shown what runs at an address. An error of unknown cause has not.
func isSettled(err error) bool {
	refused := address.IsErrno(err, syscall.ECONNREFUSED) || errors.Is(err, errHungUp)
	return err == nil || refused || isStranger(err) || errors.Is(err, errSelf)
}
