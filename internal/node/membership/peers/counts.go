package peers

import (
	"sync/atomic"

	"github.com/peercache/peercache/internal/node/base/latency"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// counts are about the traffic with all peers. They are atomic, so they need no lock.
type counts struct {
	messages  [protocol.Kinds]atomic.Uint64
	requests  [codec.KindCount]atomic.Uint64
	took      [codec.KindCount]latency.Histogram
	dropped   atomic.Uint64
	malformed atomic.Uint64
}

// NoteMalformed counts and logs a malformed message.
func (s *Peers) NoteMalformed(from protocol.Member, err error) {
	s.counts.malformed.Add(1)
	s.cfg.Log.Warn("cluster: a message was not understood", "from", uint64(from), "err", err)
}

// CountDropped, CountMessage and CountRequest add to the counters for traffic that other packages drop, or send
// directly on a connection.
func (s *Peers) CountDropped()                   { s.counts.dropped.Add(1) }
func (s *Peers) CountMessage(kind protocol.Kind) { s.counts.messages[kind].Add(1) }
func (s *Peers) CountRequest(kind wire.Kind)     { s.counts.requests[kind].Add(1) }

// Messages returns how many protocol messages of a kind were sent.
func (s *Peers) Messages(kind protocol.Kind) uint64 { return s.counts.messages[kind].Load() }

// Requests returns how many requests of a kind were sent.
func (s *Peers) Requests(kind wire.Kind) uint64 { return s.counts.requests[kind].Load() }

// Took returns how long the requests of a kind took.
func (s *Peers) Took(kind wire.Kind) *latency.Histogram { return &s.counts.took[kind] }

// Dropped returns how many messages and answers could not be sent.
func (s *Peers) Dropped() uint64 { return s.counts.dropped.Load() }

// Malformed returns how many messages were not understood.
func (s *Peers) Malformed() uint64 { return s.counts.malformed.Load() }
