package gossip

import (
	"errors"
	"testing"
)

func TestPing(t *testing.T) {
	all := starts(t, 2)
	meet(t, all...)
	a, b := all[0], all[1]
	until(t, "b answers", func() bool { return a.Ping(b.cfg.ID, b.Addr()) == nil })
	if a.Ping("another", b.Addr()) == nil {
		t.Error("b answers for another member")
	}
	if a.Ping(b.cfg.ID, "no address") == nil {
		t.Error("something answers at no address")
	}
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	if err := a.Ping(b.cfg.ID, b.Addr()); !errors.Is(err, ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}
