package wire

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"
)

// writeMemory returns the size of the buffers that a connection keeps for writing.
func writeMemory(c *Conn) int {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	size := cap(c.out) + cap(c.batch) + cap(c.sink.ready)
	if seal := c.sink.seal; seal != nil {
		size += cap(seal.kept) + cap(seal.given)
	}
	return size
}

func TestOnlyABusyConnectionKeepsLargeBuffers(t *testing.T) {
	for _, secret := range []string{"", secretA} {
		synctest.Test(t, func(t *testing.T) {
			p := newPipes()
			cfg := Config{Dial: p.dial}
			if secret != "" {
				cfg.Credentials = secured(t, secret)
			}
			c := dial(t, serve(t, p, cfg, echo), cfg, nil)
			for _, size := range []int{100_000, 10, 100_000} {
				body := bytes.Repeat([]byte("x"), size)
				for range 10 {
					got, _, err := c.Call(t.Context(), 1, body, patience)
					if err != nil || !bytes.Equal(got, body) {
						t.Fatalf("a call of %d bytes got %d bytes and %v", size, len(got), err)
					}
					time.Sleep(MaxSilence / 10)
					if kept := writeMemory(c); size > 10 && kept < size {
						t.Fatalf("between calls of %d bytes, the buffers have only %d", size, kept)
					}
				}
				if kept := writeMemory(c); size == 10 && kept > 1000 {
					t.Errorf("after calls of %d bytes, the buffers still have %d", size, kept)
				}
			}
		})
	}
}
