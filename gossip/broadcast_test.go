package gossip

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// heard returns the messages that p gets until none comes for a second.
func (p *peer) heard() (all [][]byte) {
	for {
		select {
		case msg := <-p.messages:
			all = append(all, msg)
		case <-time.After(time.Second):
			return all
		}
	}
}

func (p *peer) broadcast(t *testing.T, msg []byte, want error) {
	t.Helper()
	if err := p.Broadcast(msg); !errors.Is(err, want) {
		t.Fatalf("%d bytes: %v, want %v", len(msg), err, want)
	}
}

func TestBroadcastReachesOthersOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, all := simulate(t, 3)
		for _, size := range []int{0, 1300, maxSmall - castHeader, maxSmall - castHeader + 1, MaxBroadcast} {
			msg := bytes.Repeat([]byte("m"), size)
			all[0].broadcast(t, msg, nil)
			for i, p := range all {
				if got := p.heard(); len(got) != min(i, 1) || i > 0 && !bytes.Equal(got[0], msg) {
					t.Errorf("%d bytes: n%d got %d messages, or a wrong one", size, i, len(got))
				}
			}
		}
	})
}

func TestBroadcastPassesBrokenLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, _, all := simulate(t, 3)
		all[2].heard() // the news of the joins no longer fills the packets
		net.setCut(func(from, to string) bool { return from == all[0].Addr() && to == all[2].Addr() })
		all[0].broadcast(t, make([]byte, 1300), nil)
		if got := len(all[2].heard()); got != 1 {
			t.Errorf("%d messages, want 1", got)
		}
	})
}

func TestBroadcastLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, _, all := simulate(t, 2)
		net.setCut(func(_, _ string) bool { return true })
		a, large := all[0], make([]byte, MaxBroadcast)
		for range 2 * maxQueued {
			a.broadcast(t, nil, nil)
		}
		a.broadcast(t, []byte("newest"), nil)
		got := (*delegate)(a.Gossip).GetBroadcasts(0, MaxBroadcast)
		if len(got) != maxQueued || string(got[maxQueued-1][castHeader:]) != "newest" {
			t.Errorf("%d messages are queued, want the newest %d", len(got), maxQueued)
		}
		for range maxHeld / MaxBroadcast {
			a.broadcast(t, large, nil)
		}
		a.broadcast(t, large, ErrOverloaded)
		until(t, "there is room again", func() bool { return a.Broadcast(large[:2000]) == nil })
		a.broadcast(t, append(large, 0), ErrTooLarge)
		_ = a.Close()
		a.broadcast(t, nil, ErrClosed)
	})
}

func TestBroadcastInboxIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, all := simulate(t, 1)
		for _, c := range []struct{ size, kept int }{{1, maxQueued}, {MaxBroadcast, maxHeld / MaxBroadcast}} {
			b := make([]byte, castHeader+c.size)
			for i := range c.kept + 3 {
				copy(b[1:], fmt.Sprint(c.kept, i))
				(*delegate)(all[0].Gossip).NotifyMsg(b)
				synctest.Wait()
			}
			if got := len(all[0].heard()); got != c.kept+1 { // OnMessage was busy with one
				t.Errorf("%d messages of %d bytes, want %d", got, c.size, c.kept+1)
			}
		}
	})
}
