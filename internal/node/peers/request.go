package peers

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/wire"
)

// Request is a request in flight. With it, one goroutine can have many.
type Request struct {
	wire.Pending
	peer *Peer
	kind wire.Kind
	ctx  context.Context
	end  func(error) // of the Observer's step; may be nil
}

// Start queues a request, see wire.Conn.Begin. Unless it fails, Flush and Finish must follow.
func (p *Peer) Start(ctx context.Context, kind wire.Kind, body, room []byte, timeout time.Duration) (Request, error) {
	c := p.conn.Load()
	if c == nil {
		p.Failures.Add(1)
		return Request{}, ErrNoConnection
	}
	p.peers.Requests[kind].Add(1)
	r := Request{peer: p, kind: kind, ctx: ctx}
	observe := p.peers.cfg.Observe
	if observe != nil {
		var trace string
		r.ctx, trace, r.end = observe(ctx, p, kind)
		if trace != "" && len(trace) <= codec.MaxTrace {
			body = codec.AppendTraced(nil, kind, trace, body)
			kind = codec.KindTraced
		}
	}
	var err error
	r.Pending, err = c.Begin(r.ctx, kind, body, room, timeout)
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
	b, took, err := r.Wait(r.ctx)
	r.ended(took, err)
	return b, err
}

func (r *Request) ended(took time.Duration, err error) {
	if r.end != nil {
		r.end(err)
	}
	r.peer.count(r.kind, took, err)
}
