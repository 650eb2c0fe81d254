package gossip

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"
	"golang.org/x/sync/semaphore"

	"github.com/peercache/peercache/internal/base/recent"
)

// The errors of Broadcast, besides ErrClosed. Test for them with errors.Is.
var (
	ErrTooLarge   = errors.New("gossip: message is too large")
	ErrOverloaded = errors.New("gossip: too many large messages are in flight")
)

const (
	castHeader = 1 + 8                                               // the hops that are left, and a random ID
	maxSmall   = packetSize - packetOverhead - addressedOverhead - 5 // memberlist adds 5 bytes to a broadcast in a packet
	maxHops    = 16                                                  // ends a broadcast even if members forget its ID
	repeats    = 12                                                  // packets in which each member sends a broadcast
	maxSeen    = 4096                                                // IDs
	maxQueued  = 256                                                 // small broadcasts to send; also broadcasts in the inbox
	maxLarge   = 64                                                  // large broadcasts in flight
	maxSending = 8                                                   // streams that carry them
	maxHeld    = 16 << 20                                            // bytes of large broadcasts in flight; also bytes in the inbox
)

// broadcasts has the messages that this node still has to send or to deliver.
type broadcasts struct {
	sending chan struct{} // has an element for each stream
	seen    recent.Map[string, struct{}]
	inbox   chan []byte // for OnMessage

	largeBytes, inboxBytes *semaphore.Weighted

	mu    sync.Mutex // guards small
	small []queued   // the oldest first. memberlist's own queue may replace a message by another of its length.
}

func newBroadcasts() *broadcasts {
	return &broadcasts{
		sending: make(chan struct{}, maxSending), seen: recent.New[string, struct{}](maxSeen), inbox: make(chan []byte, maxQueued),
		largeBytes: semaphore.NewWeighted(maxHeld), inboxBytes: semaphore.NewWeighted(maxHeld),
	}
}

// Broadcast sends msg to the OnMessage of all other members, and does not wait for them. A member
// may miss it, so use Config.LocalState for what all must know.
//
// A message of up to 1300 bytes travels with the gossip, within some tenths of a second. If too
// many wait, the oldest are dropped. A larger message goes directly to each known member. If too
// many are in flight, the error is ErrOverloaded. Over MaxBroadcast it is ErrTooLarge.
func (g *Gossip) Broadcast(msg []byte) error {
	if g.life.Context().Err() != nil {
		return ErrClosed
	}
	if len(msg) > MaxBroadcast {
		return fmt.Errorf("%w: %d bytes are over the limit of %d", ErrTooLarge, len(msg), MaxBroadcast)
	}
	b := append(make([]byte, castHeader), msg...)
	_, _ = rand.Read(b[1:castHeader]) // never fails
	b[0] = maxHops
	if len(b) <= maxSmall {
		g.casts.spread(b)
		return nil
	}
	cost := int64(max(len(msg), maxHeld/maxLarge)) // so the bytes limit their number too
	if !g.casts.largeBytes.TryAcquire(cost) {
		return ErrOverloaded
	}
	g.spawn(func() {
		defer g.casts.largeBytes.Release(cost)
		g.sendToEach(b)
	})
	return nil
}

func (g *Gossip) sendToEach(b []byte) {
	var streams sync.WaitGroup
	for _, m := range g.Members() {
		at, _ := netip.ParseAddrPort(m.Addr) // NotifyAlive has checked it
		g.casts.sending <- struct{}{}
		streams.Go(func() { // ends with the stream
			defer func() { <-g.casts.sending }()
			_ = listOf(g).SendReliable(&memberlist.Node{Name: m.ID, Addr: at.Addr().AsSlice(), Port: at.Port()}, b)
		})
	}
	streams.Wait()
}

// spread reports whether a broadcast is new. It queues a new small one for the next packets.
func (c *broadcasts) spread(b []byte) bool {
	known, _ := c.seen.ContainsOrAdd(string(b[1:castHeader]), struct{}{})
	if hops := min(b[0], maxHops); !known && hops > 0 && len(b) <= maxSmall {
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.small) == maxQueued {
			c.small = slices.Delete(c.small, 0, 1)
		}
		c.small = append(c.small, queued{b: append([]byte{hops - 1}, b[1:]...)})
	}
	return !known
}

// NotifyMsg takes a broadcast. check has made sure that it has a header.
func (d *delegate) NotifyMsg(b []byte) {
	c, msg := d.casts, b[castHeader:]
	if c.spread(b) && d.cfg.OnMessage != nil && c.inboxBytes.TryAcquire(int64(len(msg))) {
		select {
		case c.inbox <- bytes.Clone(msg):
		default:
			c.inboxBytes.Release(int64(len(msg)))
		}
	}
}

// GetBroadcasts returns small broadcasts for a packet.
func (d *delegate) GetBroadcasts(overhead, limit int) (list [][]byte) {
	c := d.casts
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.small {
		if q := &c.small[i]; overhead+len(q.b) <= limit {
			limit -= overhead + len(q.b)
			list = append(list, q.b)
			q.sent++
		}
	}
	c.small = slices.DeleteFunc(c.small, func(q queued) bool { return q.sent == repeats })
	return list
}

func (g *Gossip) deliverMessages() {
	for g.life.Context().Err() == nil {
		select {
		case <-g.life.Context().Done():
		case msg := <-g.casts.inbox:
			g.casts.inboxBytes.Release(int64(len(msg)))
			g.cfg.OnMessage(msg)
		}
	}
}

// queued is a small broadcast that waits for packets.
type queued struct {
	b    []byte
	sent int
}
