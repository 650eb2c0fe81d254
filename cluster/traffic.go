package cluster

import (
	"time"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/base/latency"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/wire"
)

// Latency says how long requests took, or other steps.
type Latency struct {
	Count   uint64   `json:"count"`
	Seconds float64  `json:"seconds"` // of all together
	Buckets []Bucket `json:"buckets"`
}

// Bucket has the Count of those that took at most Seconds.
type Bucket struct {
	Seconds float64 `json:"le"`
	Count   uint64  `json:"count"`
}

func latencyOf(h *latency.Histogram) (l Latency) {
	count, total := h.Read(func(end time.Duration, count uint64) {
		l.Buckets = append(l.Buckets, Bucket{end.Seconds(), count})
	})
	l.Count, l.Seconds = count, total.Seconds()
	return l
}

// PeerStats are what a node knows of its traffic with another member.
type PeerStats struct {
	Connected bool    `json:"connected"`
	Relayed   bool    `json:"relayed"`  // the direct way is blocked: another member passes everything on
	Reads     Latency `json:"reads"`    // requests for values, also those that got no answer
	Failures  uint64  `json:"failures"` // requests without an answer, of all kinds
	Queued    int     `json:"queued"`   // bytes of messages that wait for the connection
	// Announcements are how long the member took to confirm the changes of local caches that this node has announced.
	// If this node is slow itself, the times of all members are long.
	Announcements Latency `json:"announcements,omitzero"`
}

// Traffic is the part of Stats about the requests between nodes.
type Traffic struct {
	Latency map[string]Latency   `json:"latency"` // of requests to other members, by kind
	Peers   map[string]PeerStats `json:"peers"`   // the other members, by name
	// Revocations are how long writes here have waited until no node had an older near copy.
	Revocations  Latency `json:"revocations"`
	Waiting      int     `json:"waiting"`       // calls made here that have no answer yet
	WritingBytes int64   `json:"writing_bytes"` // of writes under way to keys of this node
	WaitsParked  int     `json:"waits_parked"`  // of other members, for a change of a key of this node
}

func traffic(parts *node.Node) Traffic {
	t := Traffic{
		Latency: make(map[string]Latency), Peers: make(map[string]PeerStats), Revocations: latencyOf(&parts.Revoked),
		Waiting: parts.Caches.UnlistedCalls.Calls(), WritingBytes: parts.Shared.Writes.Used(), WaitsParked: parts.Server.ParkedWaits(),
	}
	for k := range wire.Kind(codec.KindCount) {
		if l := latencyOf(parts.Peers.Took(k)); l.Count > 0 {
			t.Latency[codec.KindName(k)] = l
		}
	}
	for _, p := range parts.Peers.All() {
		peer := PeerStats{
			Connected: p.Connected(), Relayed: p.IsRelayed(), Reads: latencyOf(&p.Reads), Failures: p.Failures.Load(), Queued: p.Queued(),
		}
		if l := latencyOf(&p.Announcements); l.Count > 0 {
			peer.Announcements = l
		}
		t.Peers[p.Name] = peer
	}
	for _, ns := range parts.Caches.All() {
		t.Waiting += ns.Waiting.Calls() + ns.Lasting.Calls() + ns.LongReads.Calls()
	}
	return t
}
