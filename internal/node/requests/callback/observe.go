package callback

import "context"

// Observer is the Begin method of a cluster.Observer. It also returns the Step.Trace that Begin has set.
type Observer func(ctx context.Context, s Step) (_ context.Context, trace string, end func(error))

// Step is documented at cluster.Step.
type Step struct {
	Kind  StepKind
	Name  string
	Cache string
	Peer  string
	Trace string
}

// StepKind says what a Step is.
type StepKind uint8

// The kinds of steps. Package cluster documents them, and gives them the same numbers.
const (
	StepCall StepKind = iota + 1
	StepLoad
	StepRequest
	StepServe
)

// Ending reports the end of a step to the Observer. It is nil if the node has no Observer.
type Ending func(error)

func (e Ending) With(err error) {
	if e != nil {
		e(err)
	}
}

// HasObserver reports whether the node has an Observer. Without one, Observe returns its context unchanged.
func (c *Runner) HasObserver() bool { return c.observer != nil }

// Observe tells the Observer, if there is one, that a step begins.
func (c *Runner) Observe(ctx context.Context, kind StepKind, name, cacheName string) (context.Context, Ending) {
	if c.observer == nil {
		return ctx, nil
	}
	ctx, _, end := c.observer(ctx, Step{Kind: kind, Name: name, Cache: cacheName})
	return ctx, end
}
