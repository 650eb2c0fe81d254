//go:build long

package calls

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

const answerTakes = 30 * time.Millisecond

// hotKey is a stored key whose owner's answers take answerTakes to reach the reader.
type hotKey struct {
	*harness.Simulation
	owner, reader *harness.SimNode
	key           string
}

func newHotKey(s *harness.Simulation, nearTTL time.Duration) hotKey {
	s.Change = func(c *cluster.Config) { c.Backups, c.NearTTL = -1, nearTTL }
	nodes := s.Cluster(2)
	h := hotKey{s, nodes[0], nodes[1], s.OwnedBy(nodes[0], "keep", 1)[0]}
	s.Fill(20)                   // so both nodes know the cache
	time.Sleep(10 * time.Second) // until then, each write asks all members
	h.set("old")
	s.Net.SetLink(h.owner.Host.Name(), h.reader.Host.Name(), simnet.Link{Latency: answerTakes})
	return h
}

func (h hotKey) set(value string) {
	if err := h.owner.Keep.Set(context.Background(), h.key, []byte(value)); err != nil {
		h.T.Fatal(err)
	}
}

func (h hotKey) expect(want string) {
	if got, err := h.reader.Keep.Get(context.Background(), h.key); string(got) != want || err != nil {
		h.Errorf("got %q and %v, want %q", got, err, want)
	}
}

func TestSimReadersOfOneKeyShareARequest(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		h := newHotKey(s, 0)
		var readers sync.WaitGroup
		for range 20 {
			readers.Go(func() { h.expect("old") })
			time.Sleep(time.Millisecond)
		}
		readers.Wait()
		if sent := traffic(harness.OnlyNodes(s.All()))["get"]; sent != 1 {
			t.Errorf("20 readers have sent %d requests", sent)
		}
	})
}

// The first reader's lease is over at once, so a write ends while its answer is on the way.
func readersAfterAWriteSeeIt(s *harness.Simulation) {
	h := newHotKey(s, time.Millisecond)
	var readers sync.WaitGroup
	readers.Go(func() { h.expect("old") })
	time.Sleep(answerTakes / 3)
	h.set("new")
	for range 20 {
		readers.Go(func() { h.expect("new") })
	}
	readers.Wait()
}

func TestSimReadersShareNoEarlierAnswer(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), readersAfterAWriteSeeIt)
}

func TestSimReaderThatGivesUpFailsNoOther(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		h := newHotKey(s, 0)
		ctx, cancel := context.WithTimeout(context.Background(), answerTakes/2)
		defer cancel()
		var first sync.WaitGroup
		defer first.Wait()
		first.Go(func() {
			if _, err := h.reader.Keep.Get(ctx, h.key); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("the first reader: %v", err)
			}
		})
		time.Sleep(time.Millisecond)
		h.expect("old")
	})
}
