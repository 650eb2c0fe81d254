package slots

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/protocol"
)

// A hundred reads are answered at once, and their deadlines are spread over 400 ms. One more read waits until its own.
func TestAnsweredCallsCauseFewTicks(t *testing.T) {
	const (
		self      protocol.Member = 1
		reads                     = 100
		apart                     = 4 * time.Millisecond
		first                     = 200 * time.Millisecond
		waitsUpTo                 = first + 333*time.Millisecond
	)
	clock := hlc.New(hlc.Host{}, uint64(self))
	store, err := cache.New(cache.Config{Budget: 16 << 20, Clock: clock.Uptime})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	caches := registry.New(self, clock, store)
	number, _ := caches.Find([]byte("cache"), true)

	var now time.Duration
	answeredAt := map[any]time.Duration{}
	s := New(Config{
		Protocol: &protocol.Shared{Self: self, Memory: store, Generations: caches, Clock: clock, MaxQueued: 2, MaxParked: 2},
		Now:      func() time.Duration { return now },
		Act: func(o *Outcome) {
			for _, c := range o.Callers {
				answeredAt[c.Waiter] = now
			}
		},
		WakeBy:  func(time.Duration) {},
		Serving: func(int) {},
		Queue:   func([]protocol.Envelope) {},
	})
	alone := []protocol.Member{self}
	s.Switch(&protocol.Table{
		Digest: 1, Members: alone, Active: alone, Reach: alone, Place: func(int) []protocol.Member { return alone },
	}, false, protocol.Resume{}, nil)()
	s.Tick(now)

	load := func(caller any, slot int, deadline time.Duration) {
		ref := cache.Ref{Cache: number, Key: "key", Hash: uint64(slot)}
		s.Get(Caller{Waiter: caller}, protocol.Get{From: self, Ref: ref, Load: true, Wait: true, Deadline: deadline}, now)
	}
	for i := range reads {
		load(i, i, first+time.Duration(i)*apart)
	}
	load("waiter", 0, waitsUpTo)
	if len(answeredAt) != reads {
		t.Fatalf("%d reads were answered at once, want %d", len(answeredAt), reads)
	}

	ticks := 0
	for ; s.Due() <= first+reads*apart; ticks++ {
		now = max(s.Due(), now+time.Millisecond)
		s.Tick(now)
	}
	if ticks > 5 {
		t.Errorf("%d ticks, want at most 5", ticks)
	}
	if got := answeredAt["waiter"]; got != waitsUpTo {
		t.Errorf("the waiting read was answered at %v, want %v", got, waitsUpTo)
	}
}
