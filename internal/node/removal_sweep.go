package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/compat"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// Once a member has begun a Clear or an invalidation, the protocol goes on with it, and the queue only
// waits for that. Any other failed one becomes a sweep, which lists the keys and removes the outdated ones.

// goOnClearing queues a Clear, or the invalidation of a tag that is not 0, if that has failed.
func (n *Node) goOnClearing(start removalStart, of *registry.Namespace, tag uint64, cause error) {
	if !n.goesOnAfter(start, cause) {
		return
	}
	ns, err := n.caches.Add([]byte(of.Name))
	if err != nil {
		n.dropRemoval(of, err)
		return
	}
	target, what := removalTarget{namespace: ns, tag: tag}, n.outdatedBy(start)
	_, partial := n.cfg.Errors.AsPartial(cause)
	begunHere := !n.cfg.Client && (partial || errors.Is(cause, errClearing))
	if !begunHere {
		s := &sweep{n: n, removalTarget: target, what: what}
		n.sweeps.add(n, target, start.uptime, s.attempt)
		return
	}
	failedAt := n.clock.Uptime()
	n.removals.add(n, target, start.uptime, func(context.Context) error {
		if n.slots.StillClears(protocol.Scope{Cache: ns.Number, Tag: tag}, failedAt) || n.Gate.Shut.Load() {
			return errClearing
		}
		return nil
	})
}

// sweep removes the outdated entries of a cache or a tag. Only the goroutine of its queue uses it.
type sweep struct {
	n *Node
	removalTarget
	what outdated

	loadsEnded bool
	next       codec.Position // of the listing
}

// attempt goes on where the last one has failed. Loads come first, so that none ends behind the listing.
func (s *sweep) attempt(ctx context.Context) error {
	if !s.loadsEnded {
		if err := s.endLoads(ctx); err != nil {
			return err
		}
		s.loadsEnded = true
	}
	var filter *codec.TagFilter
	if s.tag != 0 {
		filter = &codec.TagFilter{Tag: s.tag}
	}
	for s.next < codec.EndPosition {
		page, err := s.n.Listings.PageFrom(ctx, s.namespace, s.next, filter)
		if errors.Is(err, errors.ErrUnsupported) { // a member is too old to list keys
			return s.n.clear(ctx, s.namespace, protocol.Scope{Cache: s.namespace.Number, Tag: s.tag}, 0)
		}
		if err != nil {
			return err
		}
		keys := make([]string, len(page.Keys))
		for i, listed := range page.Keys {
			keys[i] = listed.Key
		}
		if err := s.n.removeAllOutdated(ctx, s.namespace, keys, s.what); err != nil {
			return err
		}
		s.next = page.Next
	}
	return nil
}

func (n *Node) removeAllOutdated(ctx context.Context, ns *registry.Namespace, keys []string, what outdated) error {
	errs := make([]error, len(keys))
	gate.Each(len(keys), func(i int) { errs[i] = n.removeOutdated(ctx, ns, keys[i], what) })
	return cmp.Or(errs...)
}

// endLoadsService is the service of Ask with which a member removes what no listing shows: the results of
// loads in flight, and remembered misses. A request is a byte with the flags below, and the name of the cache.
const endLoadsService = "\x00loads"

const (
	endsWithoutTombstones byte = 1 << iota
	endsMisses
)

// endLoads calls endLoadsService at all members.
func (s *sweep) endLoads(ctx context.Context) error {
	var flags byte
	if s.what.keepsDeleted {
		flags |= endsWithoutTombstones
	}
	if s.what.keepsMisses && s.tag == 0 {
		flags |= endsMisses
	}
	request := string([]byte{flags}) + s.namespace.Name
	v := s.n.members.View()
	if len(v.Holders) == 0 || s.n.authority.LacksQuorum() { // the members that count are not in this table
		return failure.ErrNotServed
	}
	errs := make([]error, len(v.Holders))
	gate.Each(len(v.Holders), func(i int) { errs[i] = s.n.endLoadsAt(ctx, &v.Holders[i], request) })
	if s.n.members.View() != v { // slots may have moved
		return failure.ErrNotServed
	}
	return cmp.Or(errs...)
}

func (n *Node) endLoadsAt(ctx context.Context, h *members.Holder, request string) error {
	if h.Peer == nil {
		_, err := n.onEndLoads(ctx, request)
		return err
	}
	speaks, err := h.Peer.Speaks()
	if err != nil || !compat.ForPeer(speaks).HasRemovals() {
		return err
	}
	_, err = h.Peer.Call(ctx, codec.KindAsk, codec.AppendAsk(nil, endLoadsService, request), n.cfg.HandleTimeout)
	return err
}

// onEndLoads answers endLoadsService. It spares all values that no loader has stored.
func (n *Node) onEndLoads(ctx context.Context, request string) ([]byte, error) {
	if len(request) < 2 {
		return nil, fmt.Errorf("%w: a request to end loads", codec.ErrMalformed)
	}
	flags, ns := request[0], n.caches.Get(request[1:])
	if ns == nil {
		return nil, nil
	}
	var keys []string
	var items []cache.Item
	for slot := range cache.Slots {
		n.slots.Look(slot, func(s *protocol.Slot) { keys = s.AppendLoading(keys, ns.Number) })
		if flags&endsMisses == 0 || n.slots.Access(slot)&slots.Backing != 0 {
			continue
		}
		items = n.store.AppendSlot(items[:0], slot, cache.OwnedOnly)
		for i := range items {
			if items[i].Ref.Cache == ns.Number && items[i].Entry.Negative {
				keys = append(keys, items[i].Ref.Key)
			}
		}
	}
	return nil, n.removeAllOutdated(ctx, ns, keys, outdated{keepsDeleted: flags&endsWithoutTombstones != 0})
}
