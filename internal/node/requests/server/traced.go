package server

import (
	"context"
	"sync"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// traces has the traced requests that have no answer yet. Any goroutine may call its methods.
type traces struct {
	// observe is Config.Observe.
	observe func(from protocol.Member, kind wire.Kind, trace string) (context.Context, func(error))
	open    sync.Map // by tracedRequest: its *tracedStep
}

type tracedRequest struct {
	conn *wire.Conn
	id   uint32
}

type tracedStep struct {
	ctx context.Context
	end func(error)
}

// unwrap returns the request that a KindTraced carries, and begins to observe it.
func (t *traces) unwrap(from protocol.Member, c *wire.Conn, r wire.Request) (wire.Request, error) {
	kind, trace, body, err := codec.DecodeTraced(r.Body)
	if err != nil {
		return r, err
	}
	r.Kind, r.Body = kind, body
	if t.observe == nil {
		return r, nil
	}
	ctx, end := t.observe(from, kind, trace)
	t.open.Store(tracedRequest{c, r.ID}, &tracedStep{ctx, end})
	return r, nil
}

// answered tells the Observer that a traced request is being answered. It does nothing for other requests.
func (t *traces) answered(c *wire.Conn, id uint32, err error) {
	if t.observe == nil {
		return
	}
	if step, ok := t.open.LoadAndDelete(tracedRequest{c, id}); ok {
		step.(*tracedStep).end(err)
	}
}

// contextOf returns the context of an observed request, or else the fallback.
func (t *traces) contextOf(fallback context.Context, c *wire.Conn, id uint32) context.Context {
	if step, ok := t.open.Load(tracedRequest{c, id}); ok {
		return step.(*tracedStep).ctx
	}
	return fallback
}
