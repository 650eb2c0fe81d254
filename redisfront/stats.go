package redisfront

import (
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/redis/growth"
)

// Stats are what a Server has counted since New, and what it holds now.
type Stats struct {
	Connections int   `json:"connections"` // connections that are open now
	Buffered    int64 `json:"buffered"`    // bytes that count towards Options.MaxBuffers now

	Accepted     uint64 `json:"accepted"` // connections accepted
	Commands     uint64 `json:"commands"`
	ErrorReplies uint64 `json:"error_replies"` // all error replies, including those for a client's mistakes
	RefusedAuths uint64 `json:"refused_auths"` // attempts to authenticate with a wrong user or password
	// RefusedDeleted counts the late writes that Pattern.KeepDeleted has dropped without an error.
	RefusedDeleted uint64 `json:"refused_deleted"`
	// Errors counts failures by their cause. It always has these keys:
	//
	//	unavailable    a member did not answer, or the node lacks its quorum or is closed
	//	unconfirmed    some members have not confirmed a deletion yet
	//	overloaded     too many calls wait in the cluster
	//	deleted        KeepDeleted refused a write, and the client got an error
	//	maybe_deleted  KeepDeleted refused a write, because a deletion could not be ruled out
	//	too_large      a key, value, command, block or reply is over its limit
	//	memory         the connections hold Options.MaxBuffers
	//	unsupported    the command is unknown or not served
	//	script         a script was stopped at its budget, at a second key, or at something that is not served
	//	protocol       a connection was closed for bad input, HTTP or a failed TLS handshake
	//	timeout        a connection was closed after Options.ClientTimeout
	//	connections    a connection was refused, or lost its place before AUTH
	//	conflict       the nodes have different patterns for a key
	//	gap            a connection was closed, because its subscriber may have missed a message
	//	other          any other error of the cluster
	Errors map[string]uint64 `json:"errors"`
	// Growing lists, for each cache and type, the largest collection that has grown in the last 15 minutes,
	// if its size is over a quarter of the limit of a value.
	Growing []Collection `json:"growing,omitempty"`
	// Stalled counts the clients that have not read their messages or replies for some seconds now.
	Stalled int `json:"stalled"`
	// Closed counts the connections that the server has closed or refused, by the reasons that
	// the manual lists. Each is in Errors too.
	// See https://github.com/peercache/peercache/blob/main/docs/metrics.md#metrics-of-the-redis-listener
	Closed map[string]uint64 `json:"closed"`
	// Unmatched has an entry for the cache of each pattern. The entry is true if no key has ever matched the pattern
	// on any node, although clients of this server write other keys.
	Unmatched map[string]bool `json:"unmatched,omitempty"`
	// Rewritten has an entry for the cache of each pattern with KeepDeleted. It counts the dropped writes that repeat
	// one key too often to be late writes after a logout. They may be lost logins. RefusedDeleted includes them.
	Rewritten map[string]uint64 `json:"rewritten,omitempty"`
}

type cause uint8

const (
	causeUnavailable cause = iota
	causeUnconfirmed
	causeOverloaded
	causeDeleted
	causeMaybeDeleted
	causeTooLarge
	causeMemory
	causeUnsupported
	causeScript
	causeProtocol
	causeTimeout
	causeConnections
	causeConflict
	causeGap
	causeOther
	causes
)

var causeNames = [causes]string{
	"unavailable", "unconfirmed", "overloaded", "deleted", "maybe_deleted", "too_large",
	"memory", "unsupported", "script", "protocol", "timeout", "connections", "conflict", "gap", "other",
}

type counts struct {
	accepted, commands, errorReplies, refusedAuths, refusedDeleted atomic.Uint64

	errors [causes]atomic.Uint64
}

func (s *Server) count(c cause) { s.counts.errors[c].Add(1) }

// Stats returns the server's counters.
func (s *Server) Stats() Stats {
	stats := s.counters()
	for _, c := range growth.Of(s.node).Recent(time.Now()) {
		stats.Growing = append(stats.Growing, Collection(c))
	}
	for _, stall := range s.stalls() {
		stats.Stalled += stall.Count
	}
	stats.Closed = s.closings.totals()
	stats.Unmatched = s.matches.byCache()
	stats.Rewritten = s.rewrites.totals()
	return stats
}

// counters returns the part of Stats that INFO needs. It does not look at each connection.
func (s *Server) counters() Stats {
	c := &s.counts
	stats := Stats{
		Buffered: s.buffers.Used(), Accepted: c.accepted.Load(), Commands: c.commands.Load(), ErrorReplies: c.errorReplies.Load(),
		RefusedAuths: c.refusedAuths.Load(), RefusedDeleted: c.refusedDeleted.Load(), Errors: make(map[string]uint64, causes),
	}
	for i, name := range causeNames {
		stats.Errors[name] = c.errors[i].Load()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	stats.Connections = len(s.conns)
	return stats
}

// Collection is a hash, a set or a sorted set that grows towards cluster.Config.MaxValue. Its key is
// left out, because a key may be a secret.
type Collection struct {
	Cache string `json:"cache"`
	Type  string `json:"type"`  // "hash", "set" or "zset"
	Bytes int    `json:"bytes"` // over Limit if the write was refused
	Limit int    `json:"limit"`
}

func (s *Server) noteGrowth(c growth.Collection) {
	if !growth.Of(s.node).Note(c, time.Now()) {
		return
	}
	what := "redisfront: a collection grows towards the limit of a value, where its writes will fail"
	if c.Bytes > c.Limit {
		what = "redisfront: a collection is full, and writes that add to it fail"
	}
	s.o.Logger.Warn(what, "type", c.Type, "cache", c.Cache, "bytes", c.Bytes, "limit", c.Limit,
		"remedy", "keep it smaller, or raise -max-value (Config.MaxValue) on all nodes")
}
