package wire

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		told := make(chan time.Duration, 1)
		s := serve(t, newPipes(), Config{}, func(_ *Conn, r Request) { told <- r.Timeout })
		c := dial(t, s, Config{}, nil)
		for _, test := range []struct {
			name         string
			timeout, ctx time.Duration
			want         time.Duration
		}{
			{"its own", 50 * time.Millisecond, time.Hour, 50 * time.Millisecond},
			{"the context's", time.Hour, 30 * time.Millisecond, 30 * time.Millisecond},
			{"a short one", time.Microsecond, time.Hour, time.Microsecond},
		} {
			ctx, cancel := context.WithTimeout(context.Background(), test.ctx)
			start := time.Now()
			_, _, err := c.Call(ctx, 1, nil, test.timeout)
			cancel()
			wantErr(t, err, context.DeadlineExceeded)
			if took, travelled := time.Since(start), <-told; took != test.want || travelled != test.want {
				t.Errorf("%s: took %v and told %v, not %v", test.name, took, travelled, test.want)
			}
		}
		for _, timeout := range []time.Duration{0, -time.Second} {
			_, _, err := c.Call(context.Background(), 1, nil, timeout)
			wantErr(t, err, ErrNotSent, ErrTimeout)
		}
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_, _, err := c.Call(ctx, 1, nil, time.Second)
		wantErr(t, err, ErrNotSent, context.Canceled)
		synctest.Wait()
		if len(told) != 0 {
			t.Error("a call was sent after its deadline")
		}
	})
}

// Each of many calls ends at its own deadline, in whatever order the deadlines come, and even
// if others were answered before.
func TestManyTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const answered, kept = 1, 2
		s := serve(t, newPipes(), Config{}, func(c *Conn, r Request) {
			if r.Kind == answered {
				_ = c.Reply(r.ID, nil)
			}
		})
		c := dial(t, s, Config{}, nil)
		rng := rand.New(rand.NewPCG(1, 1))
		var calls sync.WaitGroup
		for i := range 500 {
			kind, want := Kind(answered+i%2), time.Duration(1+rng.IntN(1e8))
			calls.Go(func() {
				start := time.Now()
				_, _, err := c.Call(context.Background(), kind, nil, want)
				took := time.Since(start)
				switch {
				case kind == answered && (err != nil || took > 0):
					t.Errorf("answered after %v: %v", took, err)
				case kind == kept && (took < want || took > want+dueApart):
					t.Errorf("took %v, not %v", took, want)
				case kind == kept:
					wantErr(t, err, ErrTimeout)
				}
			})
			if i%10 == 0 {
				time.Sleep(time.Duration(rng.IntN(1e6)))
			}
		}
		calls.Wait()
	})
}

// A peer that does not read delays no caller beyond its timeout. The connection ends when
// nothing could be written for too long.
func TestPeerDoesNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		got := rawAccept(t, p, opening{maxFrame: DefaultMaxFrame})
		c, err := Dial(context.Background(), "", Config{Dial: p.dial}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		peer := <-got
		var alive sync.WaitGroup
		defer alive.Wait()
		defer peer.Close()
		alive.Go(func() { // ends with the connection
			for { // otherwise the connection ends earlier, by its silence
				if _, err := peer.Write(appendFrame(nil, 0, typeAlive, 0, nil)); err != nil {
					return
				}
				time.Sleep(MaxSilence / 4)
			}
		})
		start := time.Now()
		_, _, err = c.Call(context.Background(), 1, nil, time.Second)
		wantErr(t, err, ErrTimeout)
		if took := time.Since(start); took != time.Second {
			t.Errorf("timed out after %v", took)
		}
		if err := c.Send(1, make([]byte, 1000)); err != nil {
			t.Errorf("sending: %v", err)
		}
		<-c.Done()
		if took := time.Since(start); took != writeTimeout {
			t.Errorf("ended after %v", took)
		}
		wantErr(t, c.Err(), os.ErrDeadlineExceeded)
	})
}

// Two calls wait when the connection ends. One was being written and may have left. The other
// was not sent.
func TestNotSentOrBroken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		got := rawAccept(t, p, opening{maxFrame: DefaultMaxFrame})
		c, err := Dial(context.Background(), "", Config{Dial: p.dial}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		peer := <-got
		results := make([]chan error, 2)
		for i := range results {
			results[i] = make(chan error, 1)
			go func() { // ends with the call
				_, _, err := c.Call(context.Background(), 1, make([]byte, 100), time.Minute)
				results[i] <- err
			}()
			synctest.Wait()
		}
		if _, err := peer.Read(make([]byte, 20)); err != nil { // the start of the first one
			t.Fatal(err)
		}
		_ = peer.Close()
		first, second := <-results[0], <-results[1]
		wantErr(t, first, ErrBroken)
		wantErr(t, second, ErrNotSent)
		if errors.Is(first, ErrNotSent) || errors.Is(second, ErrBroken) {
			t.Errorf("%v; %v", first, second)
		}
	})
}

// Close does not wait long for a peer that does not read.
func TestCloseLingersShortly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		got := rawAccept(t, p, opening{maxFrame: DefaultMaxFrame})
		c, err := Dial(context.Background(), "", Config{Dial: p.dial}, nil)
		if err != nil {
			t.Fatal(err)
		}
		peer := <-got
		defer peer.Close()
		if err := c.Send(1, nil); err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		c.Close()
		if took := time.Since(start); took != lingerFor {
			t.Errorf("closing took %v, not %v", took, lingerFor)
		}
	})
}

func TestCloseDoesNotBlameThePeerForItsOwnPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := silentPeer(t, Config{}, func(net.Conn) {})
		if err := c.Send(1, nil); err != nil {
			t.Fatal(err)
		}
		const pause = time.Second
		start := time.Now()
		c.linger(func(d time.Duration) <-chan time.Time { return time.After(max(d, pause-time.Since(start))) })
		if took := time.Since(start); took != pause+lingerFor {
			t.Errorf("it gave up after %v, not %v", took, pause+lingerFor)
		}
	})
}

// acceptMute accepts a connection and reads until it ends. It signals on accepted, if that is
// not nil.
func acceptMute(t *testing.T, p *pipes, accepted chan<- struct{}) {
	nc, err := p.Accept()
	if err != nil {
		t.Error(err)
		return
	}
	defer nc.Close()
	if accepted != nil {
		close(accepted)
	}
	swallow(nc)
}

// hasty is a connection whose deadlines come a little early. Like TCP it can close one half.
type hasty struct{ net.Conn }

func (h hasty) SetDeadline(at time.Time) error { return h.Conn.SetDeadline(at.Add(-time.Millisecond)) }
func (hasty) CloseWrite() error                { return nil }

func TestHandshakeTimeouts(t *testing.T) {
	cred := secured(t, secretA)
	for name, cred := range map[string]*Credentials{"plain": nil, "tls": cred} {
		t.Run("silent server "+name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPipes()
				go acceptMute(t, p, nil) // ends with the connection
				start := time.Now()
				_, err := Dial(context.Background(), "", Config{Dial: p.dial, Credentials: cred}, nil)
				wantErr(t, err, context.DeadlineExceeded)
				if took := time.Since(start); took != HandshakeTimeout {
					t.Errorf("gave up after %v", took)
				}
			})
		})
		t.Run("silent client "+name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPipes()
				logs := newLogged()
				serve(t, p, Config{Credentials: cred, Logger: logs.logger()}, echo)
				nc, err := p.dial(context.Background(), "", "")
				if err != nil {
					t.Fatal(err)
				}
				defer nc.Close()
				start := time.Now()
				if _, err := nc.Read(make([]byte, 1)); err == nil {
					t.Error("it was spoken to")
				}
				if took := time.Since(start); took != HandshakeTimeout {
					t.Errorf("cut off after %v", took)
				}
			})
		})
	}
	// Dial waits until the deadline and no longer, whichever timer fires first.
	t.Run("socket first", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p := newPipes()
			go acceptMute(t, p, nil) // ends with the connection
			dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
				nc, err := p.dial(ctx, network, addr)
				return hasty{nc}, err
			}
			ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
			defer cancel()
			start := time.Now()
			_, err := Dial(ctx, "", Config{Dial: dial}, nil)
			wantErr(t, err, context.DeadlineExceeded)
			if took := time.Since(start); took > 300*time.Millisecond {
				t.Errorf("gave up after %v", took)
			}
		})
	})
	t.Run("context", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p := newPipes()
			accepted := make(chan struct{})
			go acceptMute(t, p, accepted) // ends with the connection
			ctx, cancel := context.WithCancel(context.Background())
			go func() {
				<-accepted
				cancel()
			}()
			_, err := Dial(ctx, "", Config{Dial: p.dial}, nil)
			wantErr(t, err, context.Canceled)
		})
	})
}
