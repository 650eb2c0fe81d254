package codec

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"time"
	"unsafe"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/protocol"
)

// coder goes over the fields of a message. It appends them to b, or reads them from b. So each
// message has one list of its fields. While it writes, it changes no field. Each helper that
// encodes a field also decodes it.
type coder struct {
	Decoder
	writes bool
	caches Caches
	// borrows lets the keys that are read share the bytes of b, and so the values that a store copies.
	borrows bool
	// skipped is the highest version among the entries that were left out, because their cache has no number here.
	skipped uint64

	// The cache of the last key. The next key omits the name if its cache is the same.
	named  bool
	number uint32 // NoCache: this node has no room for it
	keys   ring.Hasher
	last   cache.Ref // the last key that was read. A Replicate has the same one twice.
}

func writer(b []byte, caches Caches) coder {
	return coder{Decoder: Decoder{b: b}, writes: true, caches: caches}
}

func reader(b []byte, caches Caches) coder { return coder{Decoder: Decoder{b: b}, caches: caches} }

// fielded is a pointer to a T that lists its fields.
type fielded[T any] interface {
	*T
	fields(*coder)
}

// Append appends a message that lists its fields. It allocates, so it is not for calls on keys.
func Append[T any, P fielded[T]](b []byte, x T) []byte { return AppendWith(b, P(&x), nil) }

// Decode reads what Append has written. A piece has its own function, which compares it with its request.
func Decode[T any, P fielded[T]](b []byte) (T, error) { return DecodeWith[T, P](b, nil) }

// AppendWith is Append for a message that names caches.
func AppendWith[T any, P fielded[T]](b []byte, x P, caches Caches) []byte {
	c := writer(b, caches)
	x.fields(&c)
	return c.b
}

// DecodeWith reads what AppendWith has written.
func DecodeWith[T any, P fielded[T]](b []byte, caches Caches) (x T, err error) {
	c := reader(b, caches)
	P(&x).fields(&c)
	return x, c.Err()
}

// check makes the decoder fail unless ok is true.
func (c *coder) check(ok bool) {
	if !ok && !c.writes {
		c.Fail()
	}
}

func number[T ~int | ~int64 | ~uint32 | ~uint64](c *coder, x *T) {
	if c.writes {
		c.b = binary.AppendUvarint(c.b, uint64(*x))
	} else {
		*x = T(c.Uvarint())
	}
}

// fixed encodes 8 bytes. It is for random numbers, which would be longer as varints.
func fixed[T ~uint64](c *coder, x *T) {
	if c.writes {
		c.b = binary.BigEndian.AppendUint64(c.b, uint64(*x))
	} else {
		*x = T(c.Uint64())
	}
}

func (c *coder) duration(x *time.Duration) {
	if c.writes {
		c.b = AppendDuration(c.b, *x)
	} else {
		*x = c.Duration()
	}
}

// bytes encodes a length-prefixed slice. Like rest, it does not copy what it reads.
func (c *coder) bytes(x *[]byte) {
	if c.writes {
		c.b = AppendString(c.b, *x)
	} else {
		*x = c.Bytes()
	}
}

// rest encodes a slice that runs to the end of the message.
func (c *coder) rest(x *[]byte) {
	if c.writes {
		c.b = append(c.b, *x...)
	} else {
		*x = c.remaining()
	}
}

// flags are the bits of a byte, the first one lowest.
func (c *coder) flags(bits ...*bool) {
	if c.writes {
		all := byte(0)
		for i, on := range bits {
			if *on {
				all |= 1 << i
			}
		}
		c.b = append(c.b, all)
		return
	}
	SetFlags(c.Byte(), bits...)
}

// list encodes a list's length, limited to most. It returns the elements for the caller to encode.
// Each takes at least size bytes, so a short message cannot ask for much memory.
func list[T any](c *coder, l *[]T, size, most int) []T {
	if c.writes {
		c.b = binary.AppendUvarint(c.b, uint64(len(*l)))
	} else if n := c.UpTo(min(len(c.b)/size, most)); n > 0 {
		*l = make([]T, n)
	}
	return *l
}

const unlimited = math.MaxInt // only the length of the message counts

// version encodes a version. Decoding fails if no clock could have produced it.
func (c *coder) version(x *uint64) {
	if c.writes {
		c.b = binary.AppendUvarint(c.b, *x)
	} else if *x = c.Uvarint(); !hlc.Plausible(*x) {
		c.Fail()
	}
}

// counter encodes a term count, which each sync raises by one. A count near the maximum could not
// be raised again. So the limit is the number of microseconds since 1970. alwaysAccepted is for
// clocks that are behind.
func (c *coder) counter(x *uint64) {
	number(c, x)
	c.check(*x <= alwaysAccepted || *x-alwaysAccepted <= uint64(max(time.Now().UnixMicro(), 0)))
}

const alwaysAccepted = 1 << 40 // 12 days of microseconds

func (c *coder) slot(x *int) {
	number(c, x)
	c.check(*x >= 0 && *x < cache.Slots)
}

func (c *coder) digest(h *cache.Digest) {
	number(c, &h.Count)
	fixed(c, &h.Sum)
}

func (c *coder) term(t *protocol.Term) {
	c.counter(&t.Count)
	fixed(c, &t.Raiser)
}

func (c *coder) generation(g *protocol.Generation) {
	c.version(&g.Count)
	fixed(c, &g.Raiser)
}

// fixedList encodes a list of at most so many random numbers.
func fixedList[T ~uint64](c *coder, l *[]T, most int) {
	all := list(c, l, 8, most)
	for i := range all {
		fixed(c, &all[i])
	}
}

func (c *coder) members(l *[]protocol.Member) { fixedList(c, l, unlimited) }

// MaxTags is how many tags an entry may have.
const MaxTags = 16

func (c *coder) tags(l *[]uint64) { fixedList(c, l, MaxTags) }

// failure encodes the text of an error.
func (c *coder) failure(err *error) {
	if !c.writes {
		*err = errors.New(string(c.remaining()))
	} else if *err != nil {
		c.b = append(c.b, (*err).Error()...)
	}
}

// InsertLength puts the length of b[from:] before it, so that Decoder.Bytes can read it.
func InsertLength(b []byte, from int) []byte {
	var room [binary.MaxVarintLen64]byte
	return slices.Insert(b, from, binary.AppendUvarint(room[:0], uint64(len(b)-from))...)
}

// Text returns b as a string that shares its bytes. It is valid while they are.
func Text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// view returns the bytes of a string. Nobody may change them.
func view(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }
