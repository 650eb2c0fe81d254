package members

import (
	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/registry"
)

// Neighbours tell each other how their applications have opened the caches, every ten seconds or
// so. They log what differs. No node is refused for that: during a rolling update the options differ
// for a while. A cache is compared once it was written to on both sides.

// gossipState is what this node tells a neighbour: generations, its name, and how it has
// opened its caches.
func (m *Members) gossipState() []byte {
	b := codec.AppendGenerations(nil, m.Caches.List(), m.Caches)
	b = codec.AppendString(b, m.Name)
	for _, s := range m.Caches.All() {
		p := s.Opened.Load()
		if p == nil {
			continue
		}
		b = codec.AppendString(b, s.Name)
		b = codec.AppendDuration(b, p.TTL)
		b = codec.AppendString(b, p.Codec)
	}
	return b
}

// compareOpened reads how a neighbour has opened its caches.
func (m *Members) compareOpened(member string, d *codec.Decoder) {
	for range codec.MaxCaches { // nobody has more
		if !d.More() {
			break
		}
		s := m.Caches.Get(codec.Text(d.Bytes()))
		theirs := registry.Opened{TTL: d.Duration(), Codec: d.String()}
		if d.Failed() {
			return
		}
		if s == nil {
			continue
		}
		if own := s.Opened.Load(); own != nil {
			m.logDifferences([]difference{
				{member, "TTL", s.Name, theirs.TTL, own.TTL, "that of the node that sets"},
				{member, "Codec", s.Name, theirs.Codec, own.Codec, "each on its own node"},
			})
		}
	}
}
