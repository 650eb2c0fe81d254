package loading

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/node/calls"
)

// Loader is how an application gets the values that no node has.
type Loader struct {
	// Load calls done once for each of turns, with its index, before it returns.
	Load    func(ctx context.Context, turns []*Turn, done func(i int, r Loaded))
	Recall  time.Duration // how long to remember that there is no value
	Timeout time.Duration
	Running chan struct{} // limits how many run at the same time

	// Marks says of some keys whether they are being changed (marked.go). It is nil without Options.ChangeTimeout.
	Marks func(ctx context.Context, hashes ...uint64) []error

	BatchSize    int                                   // how many values one run may refresh
	NewContext   func(context.Context) context.Context // Options.LoadContext
	HoldsRequest bool                                  // it is the function of one call, and may use that request's variables
}

// Loaded is what a loader has for one key.
type Loaded struct {
	calls.Found
	Tags  []uint64
	Err   error
	Unfit error // why the cache cannot take the value

	LacksTags bool // the owner has not said which tags the value must keep
}
