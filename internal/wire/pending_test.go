package wire

import (
	"context"
	"testing"
	"time"
)

func TestOneGoroutineHasManyCalls(t *testing.T) {
	var held []func() // only the reader uses it
	s := serve(t, nil, Config{}, func(c *Conn, r Request) {
		id, body := r.ID, r.Body[0]
		if held = append(held, func() { _ = c.Reply(id, []byte{body}) }); len(held) == 3 {
			for _, reply := range held {
				reply()
			}
		}
	})
	c, ctx := dial(t, s, Config{}, nil), context.Background()
	var calls [3]Pending
	for i := range calls {
		var err error
		if calls[i], err = c.Begin(ctx, 1, []byte{byte(i)}, nil, time.Minute, 0); err != nil {
			t.Fatal(err)
		}
		if i == 0 && calls[i].EndsBefore(time.After(0)) {
			t.Fatal("a call has ended without a reply")
		}
	}
	for i := range calls {
		calls[i].Flush()
	}
	for i := range calls {
		if i < 2 && !calls[i].EndsBefore(nil) { // the last one does without
			t.Errorf("call %d has not ended", i)
		}
		if reply, _, err := calls[i].Wait(ctx); err != nil || len(reply) != 1 || reply[0] != byte(i) {
			t.Errorf("call %d gets %v, %v", i, reply, err)
		}
	}
}
