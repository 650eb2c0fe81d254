package server

import (
	"context"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

type tracedRequest struct {
	conn *wire.Conn
	id   uint32
}

type tracedStep struct {
	ctx context.Context
	end func(error)
}

// unwrap returns the request that a KindTraced carries, and begins to observe it.
func (s *Server) unwrap(from protocol.Member, c *wire.Conn, r wire.Request) (wire.Request, error) {
	kind, trace, body, err := codec.DecodeTraced(r.Body)
	if err != nil {
		return r, err
	}
	r.Kind, r.Body = kind, body
	if s.Observe == nil {
		return r, nil
	}
	ctx, end := s.Observe(from, kind, trace)
	s.traced.Store(tracedRequest{c, r.ID}, &tracedStep{ctx, end})
	return r, nil
}

// answered ends the step of a request that is being answered.
func (s *Server) answered(c *wire.Conn, id uint32, err error) {
	if s.Observe == nil {
		return
	}
	if step, ok := s.traced.LoadAndDelete(tracedRequest{c, id}); ok {
		step.(*tracedStep).end(err)
	}
}

// contextOf returns the context of an observed request, or else that of the node.
func (s *Server) contextOf(c *wire.Conn, id uint32) context.Context {
	if step, ok := s.traced.Load(tracedRequest{c, id}); ok {
		return step.(*tracedStep).ctx
	}
	return s.Tasks.Context()
}
