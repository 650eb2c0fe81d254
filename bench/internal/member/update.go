package member

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/product"
)

// newUpdate adds one to the same key in every call. Each sum must be above those that this process
// had when the call began.
func newUpdate(p *product.Part) (*work, error) {
	if p.Update == nil {
		return nil, errNone
	}
	key := load.Key(0)
	var seen atomic.Int64
	return &work{call: func(ctx context.Context, _ *rand.Rand) (time.Time, error) {
		return since(func() error {
			before := seen.Load()
			sum, err := p.Update(ctx, key)
			if err == nil && sum <= before {
				err = fmt.Errorf("an update was lost: %d came after %d", sum, before)
			}
			seen.Store(sum)
			return err
		})
	}}, nil
}
