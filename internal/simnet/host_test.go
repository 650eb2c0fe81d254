//go:build long

package simnet

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestKill(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
		x, y := connect(t, a, b)
		write(t, y, "arrives")
		time.Sleep(2 * lat)
		write(t, y, "is lost")
		b.Kill()
		read(t, x, "arrives")
		begin := time.Now()
		fails(t, x, syscall.ECONNRESET)
		if took := time.Since(begin); took != lat {
			t.Errorf("the reset came after %v, not %v", took, lat)
		}
		fails(t, y, net.ErrClosed)
		if _, err := dialErr(a, addrB, time.Minute); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dialling a killed process: %v", err)
		}
		if _, err := dialErr(b, "10.0.0.1:80", time.Minute); !errors.Is(err, net.ErrClosed) {
			t.Errorf("a killed process dials: %v", err)
		}
		next := b.host.Process()
		connect(t, a, next)
	})
}

func TestRemove(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, _ *Network, a, b *Process) {
		x, y := connect(t, a, b)
		unread, _ := connect(t, a, b)
		write(t, unread, "nobody reads this")
		time.Sleep(2 * lat)
		write(t, y, "arrives")
		b.host.Remove()
		read(t, x, "arrives")
		fails(t, x, io.EOF)
		fails(t, unread, syscall.ECONNRESET)
		if _, err := dialErr(a, addrB, 5*time.Second); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("dialling a removed host: %v", err)
		}
	})
}

func TestRemovedHostSendsNothingAgain(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
		x, _ := connect(t, a, b)
		n.Cut("b", "a", BlackHole)
		b.host.Remove()
		time.Sleep(time.Second)
		n.Heal()
		fails(t, x, syscall.ETIMEDOUT)
	})
}

func TestCrashAndRestart(t *testing.T) {
	for _, addr := range []string{"", "10.0.0.20"} {
		t.Run("restart at "+addr, func(t *testing.T) {
			simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
				x, _ := connect(t, a, b)
				idle, _ := connect(t, a, b)
				b.host.Crash()
				begin := time.Now()
				write(t, x, "anybody")
				if took, err := dialErr(a, addrB, 5*time.Second); !errors.Is(err, os.ErrDeadlineExceeded) || took != 5*time.Second {
					t.Errorf("dialling a host without power: %v after %v", err, took)
				}
				b.host.Restart(addr)
				fails(t, idle, syscall.ETIMEDOUT)
				if took := time.Since(begin); took != keepAliveFor {
					t.Errorf("the idle stream ended after %v", took)
				}
				next := b.host.Process()
				if addr != "" {
					fails(t, x, syscall.ETIMEDOUT)
					if took := time.Since(begin); took != retransmitFor {
						t.Errorf("the busy stream ended after %v", took)
					}
					if _, err := next.Listen(context.Background(), "tcp", addrB); !errors.Is(err, syscall.EADDRNOTAVAIL) {
						t.Errorf("listening on the old address: %v", err)
					}
					return
				}
				fails(t, x, syscall.ECONNRESET) // when the segment is sent again
				connect(t, a, next)
			})
		})
	}
}

func TestFreeze(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
		x, y := connect(t, a, b)
		ln, err := b.Listen(context.Background(), "tcp", addrB)
		if err != nil {
			t.Fatal(err)
		}
		b.Freeze()
		if _, err := dialErr(a, addrB, time.Minute); err != nil {
			t.Errorf("the host does not accept for a frozen process: %v", err)
		}
		write(t, x, "ping")
		got := make(chan time.Time, 3)
		_ = y.SetDeadline(time.Now().Add(time.Second))
		go func() { // these goroutines end after Thaw
			_, _ = ln.Accept()
			got <- time.Now()
		}()
		go func() {
			_, err := y.Read(make([]byte, 1))
			if !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("reading: %v", err)
			}
			got <- time.Now()
		}()
		go func() {
			_, err := dialErr(b, "10.0.0.1:80", time.Hour)
			if !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("dialling: %v", err)
			}
			got <- time.Now()
		}()
		time.Sleep(time.Minute)
		synctest.Wait()
		if len(got) > 0 {
			t.Error("a call of a frozen process returned")
		}
		b.Thaw()
		for range 3 {
			if at := time.Since(<-got); at > 0 {
				t.Errorf("a call returned %v before Thaw", at)
			}
		}
		_ = y.SetDeadline(time.Time{})
		read(t, y, "ping")
	})
}

// A frozen process has not noticed that its stream was reset. Its reader ends all the same when it is killed.
func TestKillWakesAFrozenReader(t *testing.T) {
	simulated(t, LAN(), func(t *testing.T, _ *Network, a, b *Process) {
		_, y := connect(t, a, b)
		b.Freeze()
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			fails(t, y, net.ErrClosed)
		}()
		a.Kill()
		time.Sleep(time.Second)
		b.Kill()
		<-ended
	})
}
