package cluster

import (
	"context"

	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/codec"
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

var stepKinds = [...]StepKind{
	callback.StepCall:    StepCall,
	callback.StepLoad:    StepLoad,
	callback.StepRequest: StepRequest,
	callback.StepServe:   StepServe,
}

// observerForNode returns the function through which a node calls o, or nil if o is nil.
func observerForNode(o Observer) callback.Observer {
	if o == nil {
		return nil
	}
	return func(ctx context.Context, s callback.Step) (context.Context, string, func(error)) {
		step := Step{Kind: stepKinds[s.Kind], Name: s.Name, Cache: s.Cache, Peer: s.Peer, Trace: s.Trace}
		ctx, end := o.Begin(ctx, &step)
		return ctx, step.Trace, end
	}
}
