//go:build !race

package wire

import (
	"context"
	"testing"
)

// A call allocates only its reply, on both sides together. (With the race detector, sync.Pool
// forgets at random.)
func TestCallAllocations(t *testing.T) {
	answer := make([]byte, 400)
	s := serve(t, nil, Config{}, func(c *Conn, r Request) { _ = c.Reply(r.ID, answer) })
	c := dial(t, s, Config{}, nil)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	body := make([]byte, 80)
	got := testing.AllocsPerRun(2000, func() {
		if _, _, err := c.Call(ctx, 1, body, patience); err != nil {
			t.Fatal(err)
		}
	})
	if got > 1 {
		t.Errorf("%v allocations a call, both sides together", got)
	}
}
