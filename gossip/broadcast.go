package gossip

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/hashicorp/memberlist"
)

// The errors of Broadcast, besides ErrClosed. Test for them with errors.Is.
var (
	ErrTooLarge   = errors.New("gossip: message is too large")
	ErrOverloaded = errors.New("gossip: too many large messages are in flight")
)

const (
	castHeader = 1 + 8                           // the hops that are left, and a random ID
	maxSmall   = packetSize - packetOverhead - 5 // memberlist adds 5 bytes to a broadcast in a packet
	maxHops    = 16                              // ends a broadcast even if members forget its ID
	maxSeen    = 4096                            // IDs
	maxQueued  = 256                             // small broadcasts to send; also broadcasts in the inbox
	maxLarge   = 64                              // large broadcasts in flight
	maxSending = 8                               // streams that carry them
	maxHeld    = 16 << 20                        // bytes of a budget
)

// broadcasts has the messages that this node still has to send or to deliver.
type broadcasts struct {
	small   memberlist.TransmitLimitedQueue
	sending turn // held by each stream
	seen    *lru.Cache[string, struct{}]
	inbox   chan []byte // for OnMessage

	largeBytes, inboxBytes budget
}

func (g *Gossip) initBroadcasts(retransmitMult int) {
	c := &g.casts
	c.small.RetransmitMult, c.small.NumNodes = retransmitMult, func() int { return len(g.Members()) + 1 }
	c.sending, c.inbox = make(turn, maxSending), make(chan []byte, maxQueued)
	c.seen, _ = lru.New[string, struct{}](maxSeen) // the size is valid
}

// Broadcast sends msg to the OnMessage of all other members, and does not wait for them. A member
// may miss it, so use Config.LocalState for what all must know.
//
// A message of up to 1300 bytes travels with the gossip, within some tenths of a second. If too
// many wait, the oldest are dropped. A larger message goes directly to each known member. If too
// many are in flight, the error is ErrOverloaded. Over MaxBroadcast it is ErrTooLarge.
func (g *Gossip) Broadcast(msg []byte) error {
	if g.ctx.Err() != nil {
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
	cost := max(len(msg), maxHeld/maxLarge)
	if !g.casts.largeBytes.take(cost) {
		return ErrOverloaded
	}
	g.spawn(func() {
		defer g.casts.largeBytes.free(cost)
		g.sendToEach(b)
	})
	return nil
}

func (g *Gossip) sendToEach(b []byte) {
	var streams sync.WaitGroup
	for _, m := range g.Members() {
		at, _ := netip.ParseAddrPort(m.Addr) // NotifyAlive has checked it
		g.casts.sending.Lock()
		streams.Go(func() { // ends with the stream
			defer g.casts.sending.Unlock()
			_ = g.list.Load().SendReliable(&memberlist.Node{Name: m.ID, Addr: at.Addr().AsSlice(), Port: at.Port()}, b)
		})
	}
	streams.Wait()
}

// spread reports whether a broadcast is new. It queues a new small one for the next packets.
func (c *broadcasts) spread(b []byte) bool {
	known, _ := c.seen.ContainsOrAdd(string(b[1:castHeader]), struct{}{})
	if hops := min(b[0], maxHops); !known && hops > 0 && len(b) <= maxSmall {
		c.small.QueueBroadcast(append(queued{hops - 1}, b[1:]...))
		c.small.Prune(maxQueued)
	}
	return !known
}

// NotifyMsg takes a broadcast. check has made sure that it has a header.
func (d *delegate) NotifyMsg(b []byte) {
	c, msg := &d.casts, b[castHeader:]
	if c.spread(b) && d.cfg.OnMessage != nil && c.inboxBytes.take(len(msg)) {
		select {
		case c.inbox <- bytes.Clone(msg):
		default:
			c.inboxBytes.free(len(msg))
		}
	}
}

// GetBroadcasts returns small broadcasts for a packet.
func (d *delegate) GetBroadcasts(overhead, limit int) [][]byte {
	return d.casts.small.GetBroadcasts(overhead, limit)
}

func (g *Gossip) deliverMessages() {
	for g.ctx.Err() == nil {
		select {
		case <-g.ctx.Done():
		case msg := <-g.casts.inbox:
			g.casts.inboxBytes.free(len(msg))
			g.cfg.OnMessage(msg)
		}
	}
}

// queued is a broadcast in memberlist's queue.
type queued []byte

func (b queued) Message() []byte                     { return b }
func (queued) Invalidates(memberlist.Broadcast) bool { return false }
func (queued) Finished()                             {}

// budget counts bytes up to maxHeld.
type budget struct{ held atomic.Int64 }

func (b *budget) take(n int) bool {
	fits := b.held.Add(int64(n)) <= maxHeld
	if !fits {
		b.free(n)
	}
	return fits
}

func (b *budget) free(n int) { b.held.Add(-int64(n)) }
