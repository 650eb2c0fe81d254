package membership

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/slow"
)

func TestSimStartGoesOnWhileItCopies(t *testing.T) {
	slow.Test(t)
	simulateFleet(t, 1, 1, 1000, func(f fleet) {
		h := f.Host()
		f.throttle(h, 150<<10)
		began := time.Now()
		n, err := cluster.Start(context.Background(), f.Config("late", h, h.Process(), f.Addrs()))
		if err != nil {
			f.T.Fatal(err)
		}
		f.Use(f.SimNode(n, h))
		if took := time.Since(began); took < 40*time.Second {
			t.Errorf("the link is too fast for this test: %v", took)
		}
	})
}

func TestSimStartSaysWhatWasSlow(t *testing.T) {
	slow.Test(t)
	simulateFleet(t, 1, 1, 1000, func(f fleet) {
		h := f.Host()
		f.throttle(h, 150<<10)
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_, err := cluster.Start(ctx, f.Config("late", h, h.Process(), f.Addrs()))
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "slots from host1") || strings.Contains(err.Error(), "let this node in") {
			t.Errorf("Start: %v", err)
		}
	})
}
