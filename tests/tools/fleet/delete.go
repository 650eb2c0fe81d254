package fleet

import (
	"context"
	"math/rand/v2"
)

// DeleteFirst deletes the first so many keys. The caller has called Stop.
func (l *Load) DeleteFirst(ctx context.Context, rng *rand.Rand, count int) {
	for k := range count {
		l.write(ctx, rng, k, true, 0)
	}
}

// ExpectNone makes every value wrong that was written until now. The caller has called Stop.
func (l *Load) ExpectNone() {
	for k := range l.keys {
		l.keys[k] = register{seq: l.keys[k].seq}
	}
}
