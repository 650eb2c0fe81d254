package cluster

import (
	"context"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// Observer is told of the steps of a call, to trace it over all nodes. Package tracing has one for
// OpenTelemetry. Reads that the node's own memory answers are not observed: Stats counts them.
type Observer interface {
	// Begin is called when a step begins. It returns the context of all that is part of the step,
	// and a function that is called once when the step ends, or nil. Both must return soon, and
	// any goroutine may call them. An error of a loader may have a key in its text.
	Begin(ctx context.Context, s *Step) (context.Context, func(error))
}

// Step is a part of a call.
type Step struct {
	Kind  StepKind
	Name  string // what is done: "get", "set" and so on
	Cache string // of a StepCall and a StepLoad
	Peer  string // the name of the other node, of a StepRequest and a StepServe
	// Trace goes with a request to the other node. In a StepRequest Begin may set it, to MaxTrace
	// bytes at most. The StepServe has it then.
	Trace string
}

// MaxTrace is the length of the longest Step.Trace. A longer one is not sent.
const MaxTrace = codec.MaxTrace // 255

// StepKind says what a Step is.
type StepKind uint8

const (
	// StepCall is a call of the application that the node's own memory cannot answer.
	StepCall StepKind = iota + 1
	// StepLoad is a run of a loader.
	StepLoad
	// StepRequest is a request to another node.
	StepRequest
	// StepServe is another node's request, until it is answered. Only requests with a Trace are
	// observed.
	StepServe
)

// ending is what ends a step. It is nil if nobody observes it.
type ending func(error)

func (e ending) with(err error) {
	if e != nil {
		e(err)
	}
}

// observe tells the Observer, if there is one, that a step begins.
func (n *Node) observe(ctx context.Context, kind StepKind, name, cacheName string) (context.Context, ending) {
	if n.cfg.Observer == nil {
		return ctx, nil
	}
	return n.cfg.Observer.Begin(ctx, &Step{Kind: kind, Name: name, Cache: cacheName})
}

// observeRequest is observe for a request to a peer. It returns the trace to send with it.
func (n *Node) observeRequest(ctx context.Context, p *peers.Peer, kind wire.Kind) (_ context.Context, trace string, end func(error)) {
	s := Step{Kind: StepRequest, Name: codec.KindName(kind), Peer: p.Name}
	ctx, end = n.cfg.Observer.Begin(ctx, &s)
	return ctx, s.Trace, end
}

// observeServe is observe for the request of another member.
func (n *Node) observeServe(from protocol.Member, kind wire.Kind, trace string) (context.Context, func(error)) {
	s := Step{Kind: StepServe, Name: codec.KindName(kind), Trace: trace}
	if p := n.peers.Get(from); p != nil {
		s.Peer = p.Name
	}
	ctx, end := n.cfg.Observer.Begin(n.tasks.Context(), &s)
	return ctx, ending(end).with
}
