package wire

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// swallow reads everything and sends nothing, until the connection ends.
func swallow(nc net.Conn) { _, _ = io.Copy(io.Discard, nc) }

// silentPeer dials a peer that makes the handshake and then calls f.
func silentPeer(t *testing.T, cfg Config, f func(net.Conn)) *Conn {
	t.Helper()
	p := newPipes()
	got := rawAccept(t, p, opening{maxFrame: DefaultMaxFrame})
	cfg.Dial = p.dial
	c, err := Dial(context.Background(), "", cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	peer := <-got
	t.Cleanup(func() { _ = peer.Close() })
	go f(peer) // ends with the connection
	return c
}

// A connection ends if nothing arrives, whether a call is in flight or not.
func TestSilentPeer(t *testing.T) {
	for name, asks := range map[string]bool{"asked": true, "idle": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := silentPeer(t, Config{}, swallow)
				begin := time.Now()
				if asks {
					_, _, err := c.Call(context.Background(), 1, nil, time.Minute)
					wantErr(t, err, ErrBroken, ErrSilent)
					if errors.Is(err, ErrNotSent) {
						t.Errorf("%v: what was sent may have been carried out", err)
					}
				}
				<-c.Done()
				wantErr(t, c.Err(), ErrSilent)
				if took := time.Since(begin); took < MaxSilence || took > MaxSilence+MaxSilence/4 {
					t.Errorf("ended after %v, not between %v and a quarter more", took, MaxSilence)
				}
			})
		})
	}
}

func TestStrainedNodeKeepsASilentConnectionLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := silentPeer(t, Config{Strained: func() bool { return true }}, swallow)
		begin := time.Now()
		<-c.Done()
		if took := time.Since(begin); took < 10*time.Second || took > 10*time.Second+2*MaxSilence {
			t.Errorf("ended after %v", took)
		}
	})
}

// A connection also ends if the peer does not read either.
func TestStalledPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := silentPeer(t, Config{}, func(net.Conn) {})
		begin := time.Now()
		_, _, err := c.Call(context.Background(), 1, nil, time.Minute)
		wantErr(t, err, ErrBroken, ErrSilent)
		if took := time.Since(begin); took > MaxSilence+MaxSilence/4 {
			t.Errorf("ended after %v", took)
		}
	})
}

// The accepting side notices too. It waits longer for the first bytes, which take a whole round trip.
func TestSilentDialer(t *testing.T) {
	for speaksOnce, limit := range map[bool]time.Duration{true: MaxSilence, false: HandshakeTimeout - MaxSilence/4} {
		synctest.Test(t, func(t *testing.T) {
			p := newPipes()
			serve(t, p, Config{}, echo)
			nc, err := p.dial(context.Background(), "", "")
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			rawOpen(t, nc, opening{maxFrame: DefaultMaxFrame})
			begin := time.Now()
			if speaksOnce {
				_, _ = nc.Write([]byte{0}) // a frame begins
			}
			swallow(nc)
			if took := time.Since(begin); took < limit || took > limit+MaxSilence/4 {
				t.Errorf("ended after %v, want %v", took, limit)
			}
		})
	}
}

// A peer is not silent if it only has nothing to say, or takes long to answer.
func TestQuietPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const long = time.Minute
		s := serve(t, newPipes(), Config{}, func(c *Conn, r Request) {
			go func() { // ends with the answer
				time.Sleep(long)
				_ = c.Reply(r.ID, nil)
			}()
		})
		c := dial(t, s, Config{}, nil)
		if _, _, err := c.Call(context.Background(), 1, nil, 2*long); err != nil {
			t.Error(err)
		}
		time.Sleep(long)
		if err := c.Err(); err != nil {
			t.Error(err)
		}
	})
}

// A slow handler keeps its connection from being read. That is not the peer's silence.
func TestSlowHandlerIsNoSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		serve(t, p, Config{}, func(c *Conn, r Request) {
			time.Sleep(time.Minute)
			echo(c, r)
		})
		nc, err := p.dial(context.Background(), "", "")
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		rawOpen(t, nc, opening{maxFrame: DefaultMaxFrame})
		if _, err := nc.Write(appendRequest(nil, 1, 1, time.Hour, nil)); err != nil {
			t.Fatal(err)
		}
		reply := make([]byte, headSize)
		if _, err := io.ReadFull(nc, reply); err != nil || reply[8] != typeReply {
			t.Errorf("% x, %v", reply, err)
		}
	})
}

// On a slow connection the keep-alive waits long behind other frames. The connection stays
// while these leave.
func TestSlowWayIsNoSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		took := make(chan time.Duration, 1)
		begin := time.Now()
		c := silentPeer(t, Config{}, func(nc net.Conn) {
			b := make([]byte, 64<<10)
			for range 10 << 20 / len(b) {
				time.Sleep(MaxSilence / 16)
				if _, err := io.ReadFull(nc, b); err != nil {
					return
				}
			}
			took <- time.Since(begin)
			swallow(nc)
		})
		if err := c.Send(1, make([]byte, 3<<20)); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if err := c.Send(1, make([]byte, 7<<19)); err != nil {
				t.Fatal(err)
			}
		}
		<-c.Done()
		wantErr(t, c.Err(), ErrSilent)
		select {
		case d := <-took:
			if d < 5*MaxSilence {
				t.Errorf("that took only %v", d)
			}
		default:
			t.Errorf("ended after %v, before all was taken", time.Since(begin))
		}
	})
}

// There is at most one keep-alive in a quarter, and none while other bytes arrive.
func TestKeepAlivesAreFew(t *testing.T) {
	for name, test := range map[string]struct {
		busy  bool
		least int
		most  int
	}{
		"idle": {false, 58, 60}, // both sides take turns
		"busy": {true, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				asked := 0
				c := silentPeer(t, Config{Known: only(1)}, func(nc net.Conn) {
					if test.busy {
						go func() { // ends with the connection
							for {
								if _, err := nc.Write(appendFrame(nil, 0, typeOneWay, 1, nil)); err != nil {
									return
								}
								time.Sleep(MaxSilence / 10)
							}
						}()
					}
					b := make([]byte, headSize)
					for {
						if _, err := io.ReadFull(nc, b); err != nil {
							return
						}
						if b[8] != typeKeepAlive {
							t.Errorf("a frame % x", b)
						}
						asked++
						if _, err := nc.Write(appendFrame(nil, 0, typeAlive, 0, nil)); err != nil {
							return
						}
					}
				})
				time.Sleep(time.Minute)
				synctest.Wait()
				if asked < test.least || asked > test.most {
					t.Errorf("%d keep-alives in a minute, not %d to %d", asked, test.least, test.most)
				}
				c.Close()
				time.Sleep(MaxSilence) // wakes up the peer's writer
			})
		})
	}
}
