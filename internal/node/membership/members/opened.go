package members

import (
	"cmp"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/state/registry"
)

// About every ten seconds, nodes tell each other by gossip with which options they have opened their caches, and log what
// differs. No node is refused for that, because the options differ for a while during a rolling update. A cache is
// compared once it was written to on both sides.

// Memory reserves travel in the same list, because a member also holds the entries of caches that it has not opened. The
// row of a reserve has an empty name. Its TTL field has the reserved fraction, as that fraction of a second, and its
// codec field has the cache's name.

// gossipState encodes what this node sends by gossip: the caches' generations, its name, and the options of its open caches.
func (df *Differences) gossipState() []byte {
	b := codec.AppendGenerations(nil, df.m.cfg.Caches.List(), df.m.cfg.Caches)
	b = codec.AppendString(b, df.m.cfg.Name)
	for _, s := range df.m.cfg.Caches.All() {
		p := s.Opened.Load()
		if p == nil {
			continue
		}
		b = codec.AppendString(b, s.Name)
		b = codec.AppendDuration(b, p.TTL)
		b = codec.AppendString(b, p.Codec)
	}
	return df.AppendReserves(b)
}

// AppendReserves appends a row for each memory reserve that this node's application has configured.
func (df *Differences) AppendReserves(b []byte) []byte {
	for name, part := range df.m.cfg.Caches.OwnReserves() {
		b = codec.AppendString(b, "")
		b = codec.AppendDuration(b, time.Duration(part*float64(time.Second)))
		b = codec.AppendString(b, name)
	}
	return b
}

// CompareOpened reads another node's cache options from d. It logs those that differ, and adopts that node's memory reserves.
func (df *Differences) CompareOpened(member string, d *codec.Decoder) {
	for range codec.MaxCaches + cache.MaxReserves + 1 { // no valid list has more rows
		if !d.More() {
			break
		}
		name := d.Bytes()
		s := df.m.cfg.Caches.Get(codec.Text(name))
		theirs := registry.Opened{TTL: d.Duration(), Codec: d.String()}
		if d.Failed() {
			return
		}
		if part := theirs.TTL.Seconds(); len(name) == 0 && part > 0 && part <= 1 && len(theirs.Codec) <= codec.MaxCacheName {
			if df.m.cfg.Caches.Reserve(theirs.Codec, part, false) != nil {
				df.logDifferences([]difference{{member, "Reserve", theirs.Codec, part, 0, "none here, because 16 other caches have one"}})
			}
		}
		if theirs.Codec != registry.LocalCodec {
			df.m.cfg.Caches.NoteShared(cmp.Or(codec.Text(name), theirs.Codec))
		}
		if s == nil {
			continue
		}
		if own := s.Opened.Load(); own != nil {
			df.logDifferences([]difference{
				{member, "TTL", s.Name, theirs.TTL, own.TTL, "that of the node that sets"},
				{member, "Codec", s.Name, encoding(theirs.Codec), encoding(own.Codec), "each on its own node"},
			})
		}
	}
}

// encoding returns the name under which a codec is compared between nodes. Package session's codec counts as "none", because
// it stores JSON byte for byte, as a node does for Redis clients.
func encoding(codecName string) string {
	if codecName == "session.codec" {
		return "none"
	}
	return codecName
}
