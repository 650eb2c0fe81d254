package wire

import (
	"context"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// callPatiently makes a call with a patience of one second. If it turns slow, it gets another second.
func callPatiently(t *testing.T, c *Conn, kind Kind) (slowAfter time.Duration, err error) {
	begun, ctx := time.Now(), t.Context()
	p, err := c.Begin(ctx, kind, nil, nil, time.Minute, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	p.Flush()
	if p.TurnsSlow(ctx) {
		slowAfter = time.Since(begun)
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Second)
		defer cancel()
	}
	_, _, err = p.Wait(ctx)
	return slowAfter, err
}

func TestCallTurnsSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		c := dial(t, serve(t, p, Config{}, func(c *Conn, r Request) {
			time.AfterFunc(time.Duration(r.Kind)*700*time.Millisecond, func() { _ = c.Reply(r.ID, nil) })
		}), Config{}, nil)
		for _, kind := range []Kind{1, 2, 1, 3, 1} { // the reply takes 0.7 s, 1.4 s or 2.1 s
			slowAfter, err := callPatiently(t, c, kind)
			if want := min(time.Duration(kind-1), 1) * time.Second; slowAfter != want {
				t.Errorf("kind %d: slow after %v, want %v", kind, slowAfter, want)
			}
			if (err != nil) != (kind == 3) {
				t.Errorf("kind %d: got %v", kind, err)
			}
		}
	})
}

func TestCallIsNotSlowWhileItsReplyArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const parts, apart = 5, 700 * time.Millisecond
		p := newPipes()
		accepted := rawAccept(t, p, opening{maxFrame: DefaultMaxFrame})
		c, err := Dial(t.Context(), "", Config{Dial: p.dial}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		peer := <-accepted
		defer peer.Close()
		go func() { _, _ = io.Copy(io.Discard, peer) }() // ends with the connection
		go func() {                                      // stops in the middle of the reply
			reply := appendFrame(nil, 1, typeReply, 0, make([]byte, 1e6))
			for part := range slices.Chunk(reply[:parts*1000], 1000) {
				time.Sleep(apart)
				_, _ = peer.Write(part)
			}
		}()
		if slowAfter, _ := callPatiently(t, c, 1); slowAfter != parts*apart+time.Second {
			t.Errorf("slow after %v", slowAfter)
		}
	})
}
