package wire

// PeerVersion returns the version of the protocol that the other side speaks. Only its minor
// version can differ from this side's.
func (c *Conn) PeerVersion() Version { return c.peer.version }
