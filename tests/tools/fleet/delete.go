package fleet

import (
	"context"
	"math/rand/v2"
	"net/http"
	"time"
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

// DeleteAt deletes a key at one node, and leaves it to the caller to judge later reads. Any goroutine may call it.
func (l *Load) DeleteAt(ctx context.Context, n *Node, k int) error {
	_, err := l.c.Want(ctx, http.StatusNoContent, n, http.MethodDelete, LoadPath+"/"+keyOf(k), nil)
	return err
}

// FindFirst returns which of the first so many keys a node finds, and does not judge that. With an error
// it returns those that were found until then. Any goroutine may call it.
func (l *Load) FindFirst(ctx context.Context, n *Node, count int) (map[int]bool, error) {
	found := make(map[int]bool)
	err := l.listFirst(ctx, n, count, func(k int, value []byte, _ time.Time) { found[k] = value != nil })
	return found, err
}
