package wire

import (
	"context"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// impatient notes when it is told of a slow call, and then waits for another second.
type impatient struct {
	t    *testing.T
	told []time.Time
}

func (*impatient) Patience() time.Duration { return time.Second }

func (i *impatient) Slow() context.Context {
	i.told = append(i.told, time.Now())
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	i.t.Cleanup(cancel)
	return ctx
}

func TestImpatientCallerIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		c := dial(t, serve(t, p, Config{}, func(c *Conn, r Request) {
			time.AfterFunc(time.Duration(r.Kind)*700*time.Millisecond, func() { _ = c.Reply(r.ID, nil) })
		}), Config{}, nil)
		for _, kind := range []Kind{1, 2, 1, 3, 1} { // the reply takes 0.7 s, 1.4 s or 2.1 s
			caller, begun := &impatient{t: t}, time.Now()
			_, _, err := c.Call(context.WithValue(context.Background(), ImpatientKey{}, caller), kind, nil, time.Minute)
			if len(caller.told) != min(int(kind)-1, 1) || kind > 1 && caller.told[0].Sub(begun) != time.Second {
				t.Errorf("kind %d: the call began at %v, and the caller was told at %v", kind, begun, caller.told)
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
		caller, begun := &impatient{t: t}, time.Now()
		_, _, _ = c.Call(context.WithValue(t.Context(), ImpatientKey{}, caller), 1, nil, time.Minute)
		if len(caller.told) != 1 || caller.told[0].Sub(begun) != parts*apart+time.Second {
			t.Errorf("the call began at %v, and the caller was told at %v", begun, caller.told)
		}
	})
}
