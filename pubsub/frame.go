package pubsub

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/pubsub/internal/rules"
)

// A frame has the service's number, its type, and three numbers: of the link, of the frame in the link, and
// the sender's clock in microseconds. Some types then have a position and a detail. A name and a body follow.
// Numbers are varints, and a name follows its length.

// shardedBit is set in the type of a frame whose channels are sharded.
const shardedBit = 0x40

type frame = rules.Frame

func appendFrame(b []byte, f *frame) []byte {
	typ := byte(f.Type)
	if f.Sharded {
		typ |= shardedBit
	}
	b = binary.AppendUvarint(append(b, serviceNumber, typ), f.Link)
	b = appendTime(binary.AppendUvarint(b, f.Seq), f.Clock)
	if f.Type >= rules.Numbered {
		b = binary.AppendUvarint(b, f.Position)
	}
	if f.Type > rules.Numbered {
		b = appendDetail(b, f.Detail)
	}
	return append(codec.AppendString(b, f.Name), f.Body...)
}

// parseFrame decodes a frame from the bytes after the service number. The result shares no memory with b.
func parseFrame(b []byte) (f frame, ok bool) {
	d := newDecoder(string(b))
	typ := d.UpTo(2*shardedBit - 1)
	f = frame{Type: rules.Type(typ &^ shardedBit), Sharded: typ&shardedBit != 0, Link: d.Uvarint(), Seq: d.Uvarint(), Clock: d.time()}
	if f.Type >= rules.Numbered {
		f.Position = d.Uvarint()
	}
	if f.Type > rules.Numbered {
		f.Detail = d.detail()
	}
	f.Name = d.text(MaxName)
	f.Body = codec.Text(d.Next(d.Len()))
	return f, !d.Failed() && len(f.Body) <= maxBody
}

// The type bytes in a list of channels. A name follows each of the last two.
const (
	endOfChannels = iota
	allChannels   // stands for every channel, and also ends the list
	plainChannel
	shardedChannel
)

func appendDetail(b []byte, d *rules.Detail) []byte {
	b = appendTime(appendTime(appendTime(b, d.Since), d.Promised), d.Deadline)
	if d.Channels.All {
		return append(b, allChannels)
	}
	for c := range d.Channels.Each() {
		typeByte := byte(plainChannel)
		if c.Sharded {
			typeByte = shardedChannel
		}
		b = codec.AppendString(append(b, typeByte), c.Name)
	}
	return append(b, endOfChannels)
}

func (d *decoder) detail() *rules.Detail {
	detail := &rules.Detail{Since: d.time(), Promised: d.time(), Deadline: d.time()}
	for {
		switch typeByte := d.UpTo(shardedChannel); typeByte {
		case endOfChannels:
			return detail
		case allChannels:
			detail.Channels = rules.Channels{All: true}
			return detail
		default:
			detail.Channels.Add(rules.Channel{Name: d.text(MaxName), Sharded: typeByte == shardedChannel})
		}
	}
}

// maxBody is the longest body of a pub/sub frame, chosen so that the frame fits into one frame of the connection.
const maxBody = 8 << 20

func appendNumber(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }

func appendTime(b []byte, t time.Duration) []byte {
	return binary.AppendUvarint(b, uint64(t/time.Microsecond))
}

// decoder reads a frame or a frame's body. The strings that it returns share memory with its input.
type decoder struct{ codec.Decoder }

func newDecoder(s string) decoder { return decoder{codec.NewTextDecoder(s)} }

func (d *decoder) time() time.Duration {
	return time.Duration(min(d.Uvarint(), math.MaxInt64/1000)) * time.Microsecond
}

func (d *decoder) count() int { return d.UpTo(math.MaxInt32 - 1) }

func (d *decoder) text(longest int) string { return codec.Text(d.Next(d.UpTo(longest))) }
