package wire

// A burst, such as the copying for a join, grows a connection's buffers. A node has several connections
// to each member, so it frees the buffers of those that have become quiet.

// quietBytes is the most that a quiet connection sends between two calls of shrink.
const quietBytes = 4 << 10

// shrink frees the buffers for writing, if little was sent since its last call.
func (c *Conn) shrink() {
	c.mu.Lock()
	defer c.mu.Unlock()
	sent := c.added - c.addedAtShrink
	c.addedAtShrink = c.added
	if sent > quietBytes {
		c.grown = true
		return
	}
	if !c.grown || c.writing || c.queued > 0 {
		return
	}
	c.grown = false
	c.out, c.batch = nil, nil
	c.sink.shrink() // nobody has the right to write, or can take it without mu
}

func (s *sink) shrink() {
	s.ready = nil
	if s.seal == nil {
		return
	}
	s.seal.mu.Lock()
	defer s.seal.mu.Unlock()
	s.seal.given = nil
	if len(s.seal.kept) == 0 {
		s.seal.kept = nil
	}
}
