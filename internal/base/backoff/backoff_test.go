package backoff

import (
	"testing"
	"time"
)

func TestPause(t *testing.T) {
	p := New(10, 50)
	expect := func(after string, pauses ...time.Duration) {
		t.Helper()
		for i, want := range pauses {
			if got := p.Next(); got != want {
				t.Errorf("pause %d after %s is %d, want %d", i+1, after, got, want)
			}
		}
	}
	expect("New", 10, 20, 40, 50, 50)
	p.Shorten(15)
	expect("Shorten", 15, 30)
	p.Reset()
	p.Shorten(15)
	expect("Reset", 10, 20)
}
