package contents

import (
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/protocol"
)

// slotsAtATime is how many slots one request names at most.
const slotsAtATime = 1024

// Copy copies slots from their owner, which goes on serving them. From then on the owner
// sends this node each change. After each piece, goOn gets the slots that are complete, and may end the copying.
func (c *Contents) Copy(ctx context.Context, from *peers.Peer, slots []int, goOn func(arrived []int) bool) error {
	// Two rows, so that one piece travels while another is worked on.
	half, first := len(slots)/2, make(chan error, 1)
	if !c.cfg.Go(func(context.Context) { first <- c.copyRow(ctx, from, slots[:half], goOn) }) { // waited for
		return context.Canceled
	}
	err := c.copyRow(ctx, from, slots[half:], goOn)
	return errors.Join(<-first, err)
}

func (c *Contents) copyRow(ctx context.Context, from *peers.Peer, slots []int, goOn func(arrived []int) bool) error {
	for hash, count := uint64(0), slotsAtATime; len(slots) > 0; {
		ask := codec.Copy{From: hash, Slots: slots[:min(len(slots), count)]}
		b, err := from.CallForPiece(ctx, codec.KindCopy, codec.Append(nil, ask), pieceFor)
		if err != nil {
			return err
		}
		var piece codec.CopyPiece
		c.work(func(*worker) {
			if piece, err = codec.DecodeCopyPiece(b, ask, c.cfg.Caches); err == nil {
				c.stage(piece.Items)
			}
		})
		if err != nil {
			return fmt.Errorf("cluster: a copy from %s: %w", from.Name, err)
		}
		c.ahead.Add(uint64(len(piece.Items)))
		if !goOn(slots[:piece.Done]) {
			return nil
		}
		slots, hash = slots[piece.Done:], piece.Next
		count = min(2*piece.Done+1, slotsAtATime) // more would hardly fit into the next piece
	}
	return nil
}

// stage keeps entries for slots that this node is going to hold.
func (c *Contents) stage(items []protocol.Item) {
	now := c.cfg.Now()
	for i := range items {
		c.cfg.Slots.Look(ring.SlotOf(items[i].Ref.Hash), func(s *protocol.Slot) { s.Staged(items[i:i+1], now) })
	}
}

// OnCopy answers a Copy: it appends one piece to dst.
func (c *Contents) OnCopy(dst []byte, from protocol.Member, body []byte) (reply []byte, err error) {
	ask, err := codec.Decode[codec.Copy](body)
	if err != nil {
		return nil, err
	}
	c.work(func(w *worker) {
		w.piece = w.piece[:0]
		piece, done := codec.CopyPiece{}, true
		part := cache.Piece{From: ask.From, Limit: copyBytes}
		for done && piece.Done < len(ask.Slots) && part.Bytes < pieceBytes {
			done = c.fill(w, ask.Slots[piece.Done], from, &part)
			if done {
				piece.Done++
			}
		}
		piece.Next, piece.Items = part.From, w.piece
		c.ahead.Add(uint64(len(piece.Items)))
		reply = codec.AppendWith(dst, &piece, c.cfg.Caches)
	})
	return reply, nil
}
