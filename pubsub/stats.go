package pubsub

// Stats are the figures of one node's bus. The counters never fall.
type Stats struct {
	Subscriptions int
	Channels      int // distinct channels that this node subscribes to
	Patterns      int // distinct patterns that this node subscribes to
	Unreachable   int // members that may have a bus, and have no link to this one

	ShardedChannels int // distinct sharded channels that this node subscribes to
	// Buffered is how many bytes wait for the subscribers, also in the queues of Redis connections. A message
	// counts once, and 64 bytes for each subscriber. Beyond MaxBuffered, the largest backlogs are dropped.
	Buffered, MaxBuffered int

	// Kept is the size in bytes of the messages that other nodes have not acknowledged yet, counted once for each node.
	// History is the size of the recent messages that this node keeps for subscriptions of which it has not heard yet.
	Kept, History int

	Published uint64 // messages that this node has published, also for clients
	Failed    uint64 // calls of Publish and PublishMany that returned an error
	Sent      uint64 // messages for other nodes, counted for each node
	Received  uint64 // messages from other nodes
	Delivered uint64 // messages that were put into a subscriber's buffer
	Gaps      uint64 // ErrGap errors that subscribers were given
	Doubts    uint64 // the part of Gaps that were an ErrDoubt
	Resent    uint64 // kept messages that were sent when a node came back, or for a subscription that came late
	Dropped   uint64 // kept messages that were given up, because their node stayed away, they took too many bytes, or this node ended
	Overflows uint64 // times that a subscriber's backlog was dropped
}

// Stats returns the figures of this node.
func (b *Bus) Stats() Stats {
	b.mu.Lock()
	defer b.unlock()
	s := b.stats
	s.Subscriptions, s.Channels, s.Patterns = len(b.subscriptions), len(b.local[byChannel]), len(b.local[byPattern])
	s.ShardedChannels = len(b.local[bySharded])
	s.Buffered, s.MaxBuffered = int(b.backlogs.bytes.Load()), int(b.maxBuffered())
	s.Failed = b.failed.Load()
	s.History, s.Resent, s.Dropped = b.rules.HistoryBytes(), b.rules.Resent, b.rules.Dropped
	for _, p := range b.peers {
		s.Kept += p.rules.KeptBytes()
		if p.listed && !p.resolved() {
			s.Unreachable++
		}
	}
	return s
}
