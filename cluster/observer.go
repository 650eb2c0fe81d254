package cluster

import (
	"context"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/requests/callback"
)

// Observer traces the steps of calls across nodes, except reads that the node's own memory answers. Package tracing has
// one for OpenTelemetry.
type Observer interface {
	// Begin starts a step. It returns the step's context, and nil or a function to call once at the step's end. Both must
	// be quick and safe for concurrent use. A loader's error may contain a key.
	Begin(ctx context.Context, s *Step) (context.Context, func(error))
}

// Step describes one traced part of a cache call, like a span in a trace.
type Step struct {
	Kind  StepKind
	Name  string // what is done: "get", "set" and so on
	Cache string // the cache's name, in a StepCall or a StepLoad
	Peer  string // the other node's name, in a StepRequest or a StepServe
	// Trace carries up to MaxTrace bytes of trace context to the other node. Observer.Begin may set it in a StepRequest,
	// and receives it in the other node's StepServe.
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
	// StepServe is the handling of another node's request, until it is answered. Only requests with a Trace are
	// observed.
	StepServe
)

// observerForNode returns the function through which a node calls o, or nil if o is nil.
func observerForNode(o Observer) callback.Observer {
	if o == nil {
		return nil
	}
	return func(ctx context.Context, s callback.Step) (context.Context, string, func(error)) {
		step := Step{Kind: StepKind(s.Kind), Name: s.Name, Cache: s.Cache, Peer: s.Peer, Trace: s.Trace}
		ctx, end := o.Begin(ctx, &step)
		return ctx, step.Trace, end
	}
}
