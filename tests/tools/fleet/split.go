package fleet

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

// While the network is cut, a third of the keys is called on the first side, a third on the
// second, and a third on both. A side may miss entries of the other. If both sides change a
// key, either value may win.

// both is the third that is called on both sides.
const both = 2

func sideOf(k int) int { return k % 3 }

// target has the nodes that workers call, and the calls in flight.
type target struct {
	sides [][]*Node
	calls sync.WaitGroup
}

// pick returns a random node for a key.
func (t *target) pick(k int, rng *rand.Rand) *Node {
	side := 0
	if t.split() {
		if side = sideOf(k); side == both {
			side = rng.IntN(2)
		}
	}
	nodes := t.sides[side]
	return nodes[rng.IntN(len(nodes))]
}

func (t *target) split() bool { return len(t.sides) > 1 }

// Contested returns the changes that a node has of the keys that both sides have changed.
func (l *Load) Contested(ctx context.Context, n *Node) (map[int]int, error) {
	values := make(map[int]int)
	var invented error
	err := l.list(ctx, n, func(k int, value []byte, _ time.Time) {
		if sideOf(k) == both {
			seq, err := seqOf(k, value)
			values[k], invented = seq, cmp.Or(invented, err)
		}
	})
	return values, cmp.Or(err, invented)
}

// Adopt takes contested values as the right ones.
func (l *Load) Adopt(values map[int]int) {
	for k, value := range values {
		l.keys[k].last, l.keys[k].maybe = change{value: value}, nil
	}
}
