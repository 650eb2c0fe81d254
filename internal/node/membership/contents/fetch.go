package contents

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/protocol"
)

const (
	fetchesAtATime = 128     // how many slots are fetched at once, each with one piece of about 32 kB in flight
	maxHave        = 1 << 17 // how many entries a Fetch request may list as already present
	// The pause before a fetch is tried again. Each one is twice as long as the last.
	firstRetry = 10 * time.Millisecond
	lastRetry  = 100 * time.Millisecond
)

// fetch gets a slot's entries from another member, and retries until all are here or the protocol no longer wants them.
func (c *Contents) fetch(ctx context.Context, f protocol.Fetch) {
	tasks.Retry(ctx, firstRetry, lastRetry, func() bool {
		select {
		case c.fetches <- struct{}{}:
		case <-ctx.Done():
			return true
		}
		err := c.tryFetch(ctx, f)
		<-c.fetches // release the semaphore, so that other slots are fetched during the backoff
		if err != nil {
			c.cfg.Log.Debug("cluster: fetching a slot failed", "slot", f.Slot, "err", err)
		}
		return err == nil
	})
}

func (c *Contents) tryFetch(ctx context.Context, f protocol.Fetch) error {
	wanted := false
	c.cfg.Slots.Look(f.Slot, func(s *protocol.Slot) { wanted = s.Wants(f) })
	from := c.cfg.Peers.Get(f.From)
	if from == nil || !wanted {
		return nil
	}
	ask := codec.Fetch{Slot: f.Slot, Term: f.Term}
	coming := make(arrivals)
	if !f.All {
		ask.Have = c.staged(f.Slot, coming)
	}
	for {
		asked := c.cfg.Now()
		piece, next, err := c.fetchPiece(ctx, from, &ask, coming)
		if err != nil {
			return err
		}
		c.fetched.Add(1)
		c.adjustWindow(f.From, c.cfg.Now()-asked)
		if !f.All {
			c.addPiece(coming, &piece)
		}
		c.cfg.Slots.Visit(f.Slot, func(s *protocol.Slot, out *protocol.Out) {
			wanted = s.Fetched(f, &piece, c.cfg.Now(), out)
		})
		if piece.Last || !wanted {
			return nil
		}
		ask.From = next
	}
}

// staged returns the IDs of a slot's entries that were copied ahead, so that they are not sent again. It adds them to coming.
func (c *Contents) staged(slot int, coming arrivals) []codec.EntryID {
	var items []cache.Item
	c.cfg.Slots.Look(slot, func(*protocol.Slot) { items = c.cfg.Store.AppendWithoutValues(nil, slot, cache.StagedOnly) })
	if len(items) > maxHave { // too many to compare: all are fetched again
		c.cfg.Store.DropSlot(slot, cache.StagedOnly)
		return nil
	}
	for i := range items {
		coming.add(items[i])
	}
	return slices.Collect(maps.Keys(coming))
}

func (c *Contents) fetchPiece(ctx context.Context, from *peers.Peer, ask *codec.Fetch, coming arrivals) (piece protocol.Piece, next uint64, err error) {
	ask.Clears = c.cfg.Caches.Digest()
	b, err := from.CallForPiece(ctx, codec.KindFetch, codec.Append(nil, *ask), pieceFor)
	if err != nil {
		return piece, 0, err
	}
	got, err := codec.DecodeWith[codec.FetchPiece](b, c.cfg.Caches)
	if err != nil {
		return piece, 0, err
	}
	if !got.Last && got.Next <= ask.From {
		return piece, 0, codec.ErrMalformed
	}
	piece = protocol.Piece{Last: got.Last, Replaced: got.Replaced, Floor: got.Floor, Deletions: got.Deletions, Items: got.Items}
	for _, id := range got.Gone {
		if it, ok := coming[id]; ok {
			piece.Gone = append(piece.Gone, it.Ref)
			delete(coming, id)
		}
	}
	for _, g := range got.Generations { // the donor may have cleared a cache since its handoff response
		c.cfg.Caches.Merge(g.Scope, g.Generation)
	}
	return piece, got.Next, nil
}

// OnFetch answers a Fetch with one piece, without the entries that the other node has.
func (c *Contents) OnFetch(_ protocol.Member, body []byte) (reply []byte, err error) {
	f, err := codec.Decode[codec.Fetch](body)
	if err != nil {
		return nil, err
	}
	have := make(map[codec.EntryID]bool, len(f.Have))
	for _, id := range f.Have {
		have[id] = true
	}
	c.work(func(w *worker) {
		part := cache.Piece{From: f.From, Limit: pieceBytes}
		part.Skip = func(hash, version uint64, tombstone bool) bool {
			id := codec.IDOf(hash, version, tombstone)
			same := have[id]
			delete(have, id)
			return same
		}
		w.piece = w.piece[:0]
		done := c.fill(w, f.Slot, 0, &part)
		// Read the floors (watermarks) and the generations after listing the entries, so that they cover all that was removed.
		piece := codec.FetchPiece{Last: done, Next: part.From, Floor: c.cfg.Store.Floors(f.Slot), Deletions: c.cfg.Store.ForgottenDeletions(f.Slot), Items: w.piece}
		if c.cfg.Caches.Digest() != f.Clears {
			piece.Generations = c.cfg.Caches.List()
		}
		if f.From == 0 { // the first piece lists the entries that the requester has and this node has not
			piece.Gone = slices.Collect(maps.Keys(have))
		}
		// Check last that this node's copy of the slot was not replaced, so that the check covers everything read above.
		c.cfg.Slots.Look(f.Slot, func(s *protocol.Slot) {
			if s.Replaced(f.Term) {
				piece = codec.FetchPiece{Last: true, Replaced: true}
			}
		})
		reply = codec.AppendWith(nil, &piece, c.cfg.Caches)
	})
	return reply, nil
}
