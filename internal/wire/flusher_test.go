package wire

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// notReadingUntil returns a handler that blocks. It sends signs of life, or its silence would end the connection in a slow run.
func notReadingUntil(reading <-chan struct{}) Handler {
	return func(c *Conn, _ Request) {
		for {
			select {
			case <-reading:
				return
			case <-time.After(MaxSilence / quarters):
				_ = c.put(0, typeAlive, 0, nil) // the test checks the connection
				c.uncork()
			}
		}
	}
}

func TestPeerThatDoesNotReadDelaysNoOther(t *testing.T) {
	for name, network := range map[string]func() *pipes{"tcp": func() *pipes { return nil }, "pipes": newPipes} {
		for secrecy, credentials := range map[string]*Credentials{"plain": nil, "tls": secured(t, secretA)} {
			t.Run(name+"/"+secrecy, func(t *testing.T) {
				far, near := Config{Credentials: credentials}, Config{Credentials: credentials, Flusher: NewFlusher()}
				reading := make(chan struct{})
				defer close(reading)
				stuck := dial(t, serve(t, network(), far, notReadingUntil(reading)), near, nil)
				healthy := dial(t, serve(t, network(), far, echo), near, nil)
				for full := false; !full; { // small steps, so that the flusher is the one that finds the socket full
					err := stuck.Send(1, make([]byte, chunkSize/2))
					full = errors.Is(err, ErrOverloaded)
					if err != nil && !full {
						t.Fatal(err)
					}
					if _, _, err := healthy.Call(context.Background(), 1, nil, patience); err != nil {
						t.Fatal(err)
					}
				}
				if err := stuck.Err(); err != nil {
					t.Errorf("the calls have waited until the other connection ended: %v", err)
				}
			})
		}
	}
}

func TestLoneSenderNeedsNoFlusher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		arrived := make(chan struct{})
		flusher, rounds := NewFlusher(), 0
		flusher.yield = func() { rounds++ }
		c := dial(t, serve(t, newPipes(), Config{}, func(*Conn, Request) { close(arrived) }), Config{Flusher: flusher}, nil)
		c.Hold()
		if err := c.Send(1, nil); err != nil {
			t.Fatal(err)
		}
		c.ReleaseAlone()
		<-arrived
		if rounds > 0 {
			t.Errorf("the flusher has made %d rounds", rounds)
		}
	})
}

func TestAppendJoinsOnlyItsOwnFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []string
		s := serve(t, newPipes(), Config{MaxFrame: MinMaxFrame}, func(_ *Conn, r Request) { got = append(got, string(r.Body)) })
		c := dial(t, s, Config{}, nil)
		long := string(bytes.Repeat([]byte("x"), MinMaxFrame-minLength-1))
		c.Hold()
		err := errors.Join(
			c.Append(1, []byte("a")), c.Append(1, []byte("b")), c.Append(1, []byte("c")),
			c.Append(2, []byte("d")),
			c.Send(2, []byte("e")),
			c.Append(2, []byte("f")), c.Append(2, []byte(long)),
			c.Append(2, []byte("g")),
		)
		c.Release()
		synctest.Wait()
		err = errors.Join(err, c.Append(2, []byte("h")))
		synctest.Wait()
		if want := []string{"abc", "d", "e", "f" + long, "g", "h"}; err != nil || !slices.Equal(got, want) {
			t.Errorf("the frames are %.8q, want %.8q; error %v", got, want, err)
		}
	})
}

func TestAwaitUnused(t *testing.T) {
	const period, lasts = time.Minute, 150 * time.Second
	for name, use := range map[string]func(near, far *Conn){
		"a call in flight": func(near, _ *Conn) { _, _, _ = near.Call(context.Background(), 1, nil, lasts) },
		"messages out":     func(near, _ *Conn) { repeatFor(lasts, func() { _ = near.Send(1, nil) }) },
		"appended out":     func(near, _ *Conn) { repeatFor(lasts, func() { _ = near.Append(1, nil) }) },
		"messages in":      func(_, far *Conn) { repeatFor(lasts, func() { _ = far.Send(1, nil) }) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				accepted := make(chan *Conn, 1)
				s := serve(t, newPipes(), Config{}, func(c *Conn, r Request) {
					if r.Kind == 2 {
						accepted <- c
					}
				})
				near := dial(t, s, Config{}, func(*Conn, Request) {})
				_ = near.Send(2, nil)
				go use(near, <-accepted) // ends before the wait
				begin := time.Now()
				unused := near.AwaitUnused(context.Background(), period)
				if took := time.Since(begin); !unused || took != 4*period {
					t.Errorf("unused is %t after %v, want true after %v", unused, took, 4*period)
				}
			})
		})
	}
}

func repeatFor(d time.Duration, f func()) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(7 * time.Second) {
		f()
	}
}

func TestFlusherSeldomYieldsToABusyApplication(t *testing.T) {
	const calls = 2 * (roundsWithoutYield + 1)
	for takes, want := range map[time.Duration]int{0: calls, slowYield: 2} {
		synctest.Test(t, func(t *testing.T) {
			f, yields := NewFlusher(), 0
			f.yield = func() {
				yields++
				time.Sleep(takes)
			}
			c := dial(t, serve(t, newPipes(), Config{}, echo), Config{Flusher: f}, nil)
			for range calls {
				if _, _, err := c.Call(t.Context(), 1, nil, time.Second); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
			}
			if yields != want {
				t.Errorf("%d calls have made %d yields of %v, want %d", calls, yields, takes, want)
			}
		})
	}
}
