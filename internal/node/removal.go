package node

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/node/authority"
	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// In a cache with a loader, a Delete says that the source has changed. If it fails, the old value would be
// served until its TTL. So the node goes on with it in the background, and with a Clear or InvalidateTags too.
//
// Sending the call again would remove what was set since, and would start KeepDeleted anew. Instead the node
// reads the key, and removes what it has read if that is outdated: older than the failed call, or stored
// by a loader, which may have read the source before that call.
//
// Only its version tells when a value was stored, and versions may be ahead of the clock. In doubt the
// node removes the value, because that is only a miss.

// outdated says which entries a failed call was to remove, and how.
type outdated struct {
	upTo         uint64 // no value from before that call has a higher version
	refreshes    bool   // the cache has Options.Fresh
	keepsDeleted bool   // it has Options.KeepDeleted
	keepsMisses  bool   // it has Options.NegativeTTL
}

// removalStart is when a call has begun that removes entries.
type removalStart struct {
	what   outdated  // without upTo
	wall   time.Time // zero: the cache has no loader
	uptime time.Duration
	seen   uint64 // the newest version that the node knew
}

// beginRemoval notes the start of a call in a cache with a loader. what has the cache's options.
func (n *Node) beginRemoval(what outdated) removalStart {
	return removalStart{what: what, wall: n.clock.Wall(), uptime: n.clock.Uptime(), seen: n.clock.Now()}
}

// goesOnAfter reports whether the node goes on with a call that has ended like this.
func (n *Node) goesOnAfter(start removalStart, err error) bool {
	if err == nil || start.wall.IsZero() || errors.Is(err, calls.ErrUncounted) {
		return false
	}
	_, partial := n.cfg.Errors.AsPartial(err)
	return partial || errors.Is(err, failure.ErrUnavailable) || errors.Is(err, failure.ErrOverloaded) || errors.Is(err, context.Canceled)
}

// outdatedBy describes a failed call, before it returns. The middle of the call leaves most room for clocks
// that differ. Versions count whole milliseconds, so a call that has failed at once waits for the next one.
func (n *Node) outdatedBy(start removalStart) outdated {
	half := (n.clock.Uptime() - start.uptime) / 2
	if !n.authority.FencedOff() { // otherwise the caller cannot write, and must hear that at once
		time.Sleep(time.Millisecond - half)
	}
	what := start.what
	what.upTo = max(start.seen, n.clock.Latest(start.wall.Add(half), n.leadOfDepartures()))
	return what
}

// leadOfDepartures returns how far a departure moves the versions ahead. This node may not have heard of the last one.
func (n *Node) leadOfDepartures() time.Duration {
	announces := func(r roster.Record) bool { return r.Fence > 1 }
	if n.cfg.Fence > 1 || slices.ContainsFunc(n.members.View().Records(), announces) { // a client has no Fence of its own
		return authority.Headroom
	}
	return 0
}

// goOnDeleting queues the keys of a Delete, if that has failed. An error does not say which keys are
// unconfirmed, so all are queued.
func (n *Node) goOnDeleting(start removalStart, of *registry.Namespace, err error, keys ...string) {
	if !n.goesOnAfter(start, err) {
		return
	}
	ns, err := n.caches.Add([]byte(of.Name))
	if err != nil {
		n.dropRemoval(of, err)
		return
	}
	what := n.outdatedBy(start)
	for _, key := range keys {
		key := strings.Clone(key)
		n.removals.add(n, removalTarget{namespace: ns, key: key}, start.uptime, func(ctx context.Context) error {
			return n.removeOutdated(ctx, ns, key, what)
		})
	}
}

// maxRemovalRaces is how often removeOutdated reads a key that keeps changing.
const maxRemovalRaces = 4

// removeOutdated returns nil once a key has no outdated value, and no load in flight can store one. That
// is why it deletes a key without a value too.
func (n *Node) removeOutdated(ctx context.Context, ns *registry.Namespace, key string, what outdated) (err error) {
	hash := ns.Hasher.Hash(key)
	for range maxRemovalRaces {
		var f calls.Found
		if _, err := n.calls.ReadWhole(ctx, ns, hash, key, &f); err != nil && !failure.IsMiss(err) {
			return err
		}
		upgraded := n.members.View().Compat.Removals()
		if what.refreshes && !upgraded { // an older owner's refresh looks like a later Set
			what.upTo = math.MaxUint64
		}
		isLater := f.Version > what.upTo && !n.clock.IsAhead(f.Version)
		if isLater && !protocol.ByLoader(f.Version) {
			return nil
		}
		f.Basis.Entry = f.Version
		o := calls.Deleting(ns, hash, key, 0)
		w := protocol.WriteCall{If: protocol.UnchangedSince(f.Basis), Expires: what.keepsDeleted && upgraded}
		_, err = n.calls.SendToOwner(ctx, &o, &w, new(protocol.Answer))
		if !errors.Is(err, failure.ErrChanged) {
			break
		}
	}
	return err
}
