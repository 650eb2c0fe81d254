package peers

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/wire"
)

// Request is a request in flight. With it, one goroutine can have many.
type Request struct {
	wire.Pending
	// Ctx is what the request waits with: that of Start, or the Observer's. The caller may replace it.
	Ctx context.Context
	// IsAnnouncement lets Finish count the request in Peer.Announcements.
	IsAnnouncement bool

	peer *Peer
	conn *wire.Conn
	kind wire.Kind
	slot int         // of a write
	end  func(error) // of the Observer's step; may be nil
}

// Start queues a request, see wire.Conn.Begin. Unless it fails, Flush and Finish must follow.
func (p *Peer) Start(ctx context.Context, kind wire.Kind, body, room []byte, timeout, slowAfter time.Duration) (Request, error) {
	return p.startOn(ctx, p.Conn(), kind, body, room, timeout, slowAfter)
}

// startOn is Start on one of the peer's connections, or on nil if there is none.
func (p *Peer) startOn(ctx context.Context, c *wire.Conn, kind wire.Kind, body, room []byte, timeout, slowAfter time.Duration) (Request, error) {
	if c == nil {
		p.Failures.Add(1)
		return Request{}, ErrNoConnection
	}
	p.peers.counts.requests[kind].Add(1)
	r := Request{peer: p, conn: c, kind: kind, Ctx: ctx}
	observe := p.peers.cfg.Observe
	if observe != nil {
		var trace string
		r.Ctx, trace, r.end = observe(ctx, p, kind)
		if trace != "" && len(trace) <= codec.MaxTrace {
			body = codec.AppendTraced(nil, kind, trace, body)
			kind = codec.KindTraced
		}
	}
	var err error
	r.Pending, err = c.Begin(r.Ctx, kind, body, room, timeout, slowAfter)
	if err != nil {
		r.ended(0, err)
		return Request{}, err
	}
	if observe != nil {
		r.Flush() // the connection must not wait while the Observer is told of the next request
	}
	return r, nil
}

// Finish waits for the answer.
func (r *Request) Finish() ([]byte, error) {
	b, took, err := r.Wait(r.Ctx)
	if err != nil && codec.Writes(r.kind) {
		r.peer.noteAbandoned(r.slot, r.conn)
	}
	if r.IsAnnouncement {
		r.peer.Announcements.Add(took)
	}
	r.ended(took, err)
	return b, err
}

func (r *Request) ended(took time.Duration, err error) {
	if r.end != nil {
		r.end(err)
	}
	r.peer.count(r.kind, took, err)
}
