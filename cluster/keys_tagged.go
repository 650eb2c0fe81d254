package cluster

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/members"
	"github.com/peercache/peercache/cluster/internal/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// KeysWithTag lists the keys whose values have a tag, with the promises and the errors of Keys. Every
// member is asked. The first call for a cache makes each build an index of its tags, and later calls are quick.
//
// It also lists a key that its owner has evicted, if a backup or a near copy still has the value. A Get
// may find such a key there, or after a failover. So a loop that deletes the listed keys leaves no
// copy behind. Unlike InvalidateTags, the loop can spare a key, and Options.KeepDeleted refuses no new
// key afterwards.
//
// For values that were stored without tags, see Options.BackfillTags.
func (c *Cache[V]) KeysWithTag(ctx context.Context, tag string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		ns := c.known()
		ns.Counts.TagListings.Add(1)
		if tag == "" {
			yield("", failedListing(ns, errors.New("cluster: a tag is empty")))
			return
		}
		filter := &codec.TagFilter{Tag: ns.Tag(tag), OrNone: c.o.BackfillTags}
		eachKey(yield, func(cursor uint64) (keys []string, next uint64, err error) {
			keys, next, err = c.page(ctx, cursor, defaultPageKeys, filter)
			if err == nil && filter.OrNone && len(keys) > 0 {
				keys, err = c.backfill(ctx, keys, filter.Tag)
			}
			return keys, next, err
		})
	}
}

// shareWithAll returns a share for each member of the table, with all slots from the end of the page up to
// end. Leaving members are asked too, because they keep their copies for some time.
func (l *listing) shareWithAll(v *members.View, end int) (shares []*share) {
	ask := codec.ListKeys{Cache: l.namespace.Name, From: l.page.Next, Count: l.count - len(l.page.Keys)}
	for slot := ask.From.Slot(); slot < end; slot++ {
		ask.Slots = append(ask.Slots, slot)
	}
	if len(v.Holders) == 0 {
		return []*share{{ask: ask}}
	}
	for _, id := range v.Table.Members {
		shares = append(shares, &share{member: l.n.holderOf(v, id), ask: ask})
	}
	return shares
}

// tagged returns the request for a share.
func (l *listing) tagged(v *members.View, s *share) codec.ListTagged {
	return codec.ListTagged{ListKeys: s.ask, TagFilter: *l.filter, Digest: v.Table.Digest}
}

// holderOf returns the way to a member of the table, or nil if the member has gone since.
func (n *Node) holderOf(v *members.View, id protocol.Member) *members.Holder {
	if i := slices.IndexFunc(v.Holders, func(h members.Holder) bool { return h.ID == id }); i >= 0 {
		return &v.Holders[i]
	}
	if id == n.id {
		return &members.Holder{ID: id, Name: n.Name()}
	}
	for _, m := range members.Query(n.members, (*roster.Roster).Others) {
		if p := n.peers.Get(id); m.ID == id && p != nil {
			return &members.Holder{ID: id, Name: m.Name, Peer: p}
		}
	}
	return nil
}

// distinct sorts keys, and keeps one of those that several members have listed.
func distinct(keys []codec.ListedKey) []codec.ListedKey {
	slices.SortFunc(keys, func(a, b codec.ListedKey) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Key, b.Key)) })
	return slices.Compact(keys)
}
