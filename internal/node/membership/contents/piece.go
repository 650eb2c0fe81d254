package contents

import (
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

const (
	pieceBytes = 32 << 10
	// copyBytes is how large a piece of a Copy may grow in order to finish its last slot. A slot that is split over several
	// pieces has to be listed and sorted again for each.
	copyBytes = 128 << 10
	pieceFor  = 5 * time.Second // the timeout of a request for one piece
)

// fill adds entries of a slot to the worker's piece, and reports whether none is left. If copier is not 0, that member copies
// the slot ahead: it is sent each later change, and gets nothing unless this node serves the slot.
func (c *Contents) fill(w *worker, slot int, copier protocol.Member, p *cache.Piece) (done bool) {
	w.held = w.held[:0]
	c.cfg.Slots.Look(slot, func(s *protocol.Slot) {
		if copier == 0 || s.AddStager(copier) {
			w.held, done = c.cfg.Store.AppendPiece(w.held, slot, p)
		} else {
			p.From, done = 0, true
		}
	})
	now := c.cfg.Now()
	for i := range w.held {
		w.piece = append(w.piece, protocol.ItemOf(w.held[i], now))
	}
	clear(w.held)
	return done
}
