package node

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/node/calls"
)

// loader is how an application gets the values that no node has.
type loader struct {
	// load calls done once for each of turns, with its index, before it returns.
	load    func(ctx context.Context, turns []*turn, done func(i int, r loaded))
	recall  time.Duration // how long to remember that there is no value
	timeout time.Duration
	running chan struct{} // limits how many run at the same time

	// marks says of some keys whether they are being changed (turn_marked.go). It is nil without Options.ChangeTimeout.
	marks func(ctx context.Context, hashes ...uint64) []error

	batchSize    int                                   // how many values one run may refresh
	newContext   func(context.Context) context.Context // Options.LoadContext
	holdsRequest bool                                  // it is the function of one call, and may use that request's variables
}

// loaded is what a loader has for one key.
type loaded struct {
	calls.Found
	tags  []uint64
	err   error
	unfit error // why the cache cannot take the value

	lacksTags bool // the owner has not said which tags the value must keep
}
