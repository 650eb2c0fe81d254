package server

import (
	"context"
	"errors"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/base/wake"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// A parked wait is a long poll at a key's owner. It only tells the waiting node when to read the key again, and that read
// says what has happened. So nothing here needs the node's quorum, and ending a wait too early only costs time.

const (
	// MaxParkedWaits is how many waits of other members a node keeps. Each has a goroutine.
	MaxParkedWaits = 1 << 15
	// LongestWait is how long a wait stays parked at most.
	LongestWait = 2 * time.Minute
)

// WaitTopic returns the topic in Config.Topics that is woken when a message with this wait ID and step arrives.
func WaitTopic(id uint64, step codec.WaitStep) uint64 { return ring.Mix(id) + uint64(step) }

// ParkedWaits returns how many waits of other members are parked here.
func (s *Server) ParkedWaits() int { return int(s.parkedWaits.Load()) }

// onWait handles a message about a long poll: its start or cancellation as the key's owner, or its
// end as the waiting node.
func (s *Server) onWait(from protocol.Member, c *wire.Conn, r wire.Request) error {
	w, err := codec.Decode[codec.Wait](r.Body)
	switch {
	case r.ID != 0:
		return codec.ErrMalformed
	case err != nil:
		s.cfg.Peers.NoteMalformed(from, err)
	case w.Step != codec.WaitBegins:
		s.cfg.Topics.Wake(WaitTopic(w.ID, w.Step))
	case !s.park(c, w):
		if err := c.Send(codec.KindWait, codec.Append(nil, codec.Wait{Step: codec.WaitRefused, ID: w.ID})); err != nil {
			s.cfg.Peers.CountDropped() // the member reads again when its time is over
		}
	}
	return nil
}

// park starts a goroutine that notifies another member when its key changes. It returns false if MaxParkedWaits is
// reached, or the node is closed.
func (s *Server) park(c *wire.Conn, w codec.Wait) bool {
	if s.parkedWaits.Add(1) > MaxParkedWaits {
		s.parkedWaits.Add(-1)
		return false
	}
	// Subscribe before returning, because the next frame may already cancel the wait.
	cancelled := s.cfg.Topics.Subscribe(WaitTopic(w.ID, codec.WaitCancelled))
	release := func() {
		cancelled.Close()
		s.parkedWaits.Add(-1)
	}
	started := s.cfg.Tasks.Go(func(ctx context.Context) { // ends with the wait or its connection
		defer release()
		if s.AwaitChange(w, cancelled.Woken, c.Done()) {
			s.tellOver(ctx, c, w.ID)
		}
	})
	if !started {
		release()
	}
	return started
}

// tellOver tells a member that its wait is over. While the connection's queue is full it tries again.
func (s *Server) tellOver(ctx context.Context, c *wire.Conn, id uint64) {
	body := codec.Append(nil, codec.Wait{Step: codec.WaitOver, ID: id})
	for end := s.cfg.Clock.Uptime() + LongestWait; ctx.Err() == nil && s.cfg.Clock.Uptime() < end; {
		if err := c.Send(codec.KindWait, body); !errors.Is(err, wire.ErrOverloaded) {
			return
		}
		tasks.Sleep(ctx, 10*slots.TickEvery)
	}
}

// AwaitChange returns true when the key no longer has the version, when this node does not serve it, or
// when the time is over. It returns false when it receives from one of the channels, or the node closes.
func (s *Server) AwaitChange(w codec.Wait, cancelled, broken <-chan struct{}) bool {
	hash := ring.NewHasher(w.Cache).Hash(w.Key)
	sleeper := s.cfg.Topics.Subscribe(hash, uint64(ring.SlotOf(hash)))
	defer sleeper.Close()
	end := s.cfg.Clock.Uptime() + min(w.For, LongestWait)
	if e := s.valueOf(w, hash); e.Version != w.Version {
		return true
	} else if e.Version != 0 {
		s.subscribeToEnd(sleeper, w.Cache, e.Tags)
	}
	isRemovedAgain := subscribeToRemovals(sleeper, w, s.cfg.Caches, s.cfg.Store)
	timer := time.NewTimer(LongestWait)
	defer timer.Stop()
	for {
		e, now := s.valueOf(w, hash), s.cfg.Clock.Uptime()
		if e.Version != w.Version || s.cfg.Slots.Serving(ring.SlotOf(hash))&1 == 0 || now >= end || isRemovedAgain() {
			return true
		}
		if e.Expires != 0 {
			end = min(end, e.Expires)
		}
		timer.Reset(end - now)
		select {
		case <-sleeper.Woken:
		case <-timer.C:
		case <-cancelled:
			return false
		case <-broken:
			return false
		case <-s.cfg.Tasks.Context().Done():
			return false
		}
	}
}

// subscribeToEnd subscribes to the events that remove a value without writing its key: a clear, or an
// invalidation of its tags.
func (s *Server) subscribeToEnd(sleeper *wake.Sleeper, cacheName string, tags []uint64) {
	sleeper.Add(cache.CacheTopic(s.cfg.Caches.Get(cacheName).Number))
	if len(tags) > 0 {
		sleeper.Add(tags...)
		sleeper.Add(cache.AllTags)
	}
}

// subscribeToRemovals subscribes to a cache's clears and tag invalidations, if the wait watches for removals. The returned
// function reports whether the key has been removed again since w.Removals.
func subscribeToRemovals(sleeper *wake.Sleeper, w codec.Wait, caches *registry.Registry, store *cache.Store) func() bool {
	var ns *registry.Namespace
	if w.Removals.Watched {
		ns, _ = caches.Add([]byte(w.Cache)) // if the registry is full, the cache has no removals here either
	}
	if ns == nil {
		return func() bool { return false }
	}
	sleeper.Add(cache.CacheTopic(ns.Number), cache.TagsTopic(ns.Number), cache.TagsTopic(cache.AnyCache))
	return func() bool {
		return w.Removals.Precede(codec.Removals{Last: protocol.LastRemoval(store, ns.Ref(w.Key), w.Tags), Generation: caches.Of(ns.Number).Count})
	}
}

// valueOf returns the entry of a key, or the zero entry if it has no value.
func (s *Server) valueOf(w codec.Wait, hash uint64) cache.Entry {
	if ns := s.cfg.Caches.Get(w.Cache); ns != nil {
		if e, ok := s.cfg.Store.Peek(cache.Ref{Hash: hash, Cache: ns.Number, Key: w.Key}, cache.Owned); ok && !e.Tombstone {
			return e
		}
	}
	return cache.Entry{}
}
