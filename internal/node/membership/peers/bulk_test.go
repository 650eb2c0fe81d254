//go:build long

package peers

import (
	"context"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/internal/wire"
)

func (s *side) replicate(size int) {
	m := protocol.Message{Kind: protocol.Replicate, Content: []protocol.Item{{Value: make([]byte, size)}}}
	s.Send([]protocol.Envelope{{To: s.other.cfg.ID, Message: m}})
}

// awaitGone waits until nothing is on its way that was sent so far, and returns how many values have arrived.
func (s *side) awaitGone() (arrived int) {
	for sent := s.cfg.Now(); s.OnItsWay(s.other.cfg.ID, sent); {
		time.Sleep(10 * time.Millisecond)
	}
	return s.other.arrived(byte(protocol.Replicate))
}

func TestSmallMessagePassesLargeValues(t *testing.T) {
	withPair(t, nil, func(t *testing.T, network *simnet.Network, low, high *side) {
		meet(low, high)
		network.SetUplink("n1", slowUplink)
		for range 40 {
			low.replicate(100_000)
		}
		low.send(protocol.Revoke)
		time.Sleep(time.Second / 2)
		if high.arrived(byte(protocol.Revoke)) != 1 {
			t.Error("the message waits behind the values")
		}
		if arrived := low.awaitGone(); arrived != 40 {
			t.Errorf("nothing is on its way, and %d of 40 values have arrived", arrived)
		}
	})
}

func TestValuesThatWaitedForAConnectionAreOnTheirWay(t *testing.T) {
	withPair(t, nil, func(t *testing.T, network *simnet.Network, low, high *side) {
		network.SetUplink("n1", slowUplink)
		network.Cut("n1", "n2", simnet.Refuse)
		meet(low)
		for range 300 {
			low.replicate(10_000)
		}
		time.AfterFunc(time.Second, network.Heal)
		if arrived := low.awaitGone(); arrived != 300 {
			t.Errorf("nothing is on its way, and %d of 300 values have arrived", arrived)
		}
	})
}

// oneConnection lets each dial of a lane hang.
func oneConnection(low, _ *side) {
	low.wire.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if low.open.Load() > 0 {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return low.dial(ctx, network, addr)
	}
}

func TestMainConnectionStandsInForALane(t *testing.T) {
	withPair(t, oneConnection, func(t *testing.T, _ *simnet.Network, low, high *side) {
		meet(low, high)
		for _, want := range []int{1, 4} { // those that have waited for the first dial are lost, and may be repeated
			for range 3 {
				low.replicate(1 << 20)
			}
			if arrived := low.awaitGone(); arrived != want {
				t.Errorf("%d values have arrived, want %d", arrived, want)
			}
		}
	})
}

func TestWriteDoesNotOvertakeAnAbandonedOneOfItsSlot(t *testing.T) {
	var arrived chan wire.Kind
	noting := func(_, high *side) {
		arrived = make(chan wire.Kind, 3) // in the bubble
		high.before = func(r wire.Request) {
			if codec.Writes(r.Kind) {
				arrived <- r.Kind
			}
		}
	}
	withPair(t, noting, func(t *testing.T, network *simnet.Network, low, high *side) {
		meet(low, high)
		low.replicate(largeValue) // opens the lane
		time.Sleep(time.Second)
		network.SetUplink("n1", slowUplink)
		write := func(kind wire.Kind, slot, size int) {
			r, err := low.peer().StartWrite(t.Context(), kind, slot, size, make([]byte, size), 100*time.Millisecond)
			if err != nil {
				t.Fatal(err)
			}
			r.Flush()
			_, _ = r.Finish()
		}
		write(codec.KindSet, 1, 1<<20)
		write(codec.KindDelete, 1, 0)
		write(codec.KindTouch, 2, 0)
		for _, want := range []wire.Kind{codec.KindTouch, codec.KindSet, codec.KindDelete} {
			if got := <-arrived; got != want {
				t.Errorf("a %s arrives, want a %s", codec.KindName(got), codec.KindName(want))
			}
		}
	})
}

func TestLatePieceLeavesTheNetworkBeforeItIsAskedForAgain(t *testing.T) {
	withPair(t, nil, func(t *testing.T, network *simnet.Network, low, high *side) {
		meet(low, high)
		network.SetUplink("n2", slowUplink)
		high.flood()
		_, err := low.peer().CallForPiece(t.Context(), codec.KindFetch, nil, time.Second)
		if arrived := low.arrived(codec.EntryState); err == nil || arrived != 4 {
			t.Errorf("the call returns %v after %d of the 4 frames before its answer", err, arrived)
		}
	})
}

// No receipt has shown yet that the link is slow.
func TestBurstOfSyncsHoldsUpNoRead(t *testing.T) {
	withPair(t, nil, func(t *testing.T, network *simnet.Network, low, high *side) {
		meet(low, high)
		network.SetUplink("n1", simnet.Uplink{Bandwidth: 1 << 20, Queue: 20 * time.Millisecond})
		m := protocol.Message{Kind: protocol.Sync, Content: []protocol.Item{{Value: make([]byte, 20_000)}}}
		low.Send(slices.Repeat([]protocol.Envelope{{To: high.cfg.ID, Message: m}}, 100))
		synctest.Wait()
		if _, err := low.peer().Call(t.Context(), codec.KindGet, nil, time.Second/2); err != nil {
			t.Errorf("a read behind the syncs: %v", err)
		}
	})
}
