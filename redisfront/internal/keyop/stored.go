package keyop

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// Nodes of all versions read each other's values, so this format must never change:
//
//	a string                     its bytes
//	a string that begins with    magic 1 'e' its bytes
//	  the magic prefix
//	a hash                       magic 1 'h' (field value)...
//	a set                        magic 1 's' member...
//	a sorted set                 magic 1 'z' (member score)...
//
// The 1 is the byte of the version. A field, a value or a member is its length as a uvarint, and
// then its bytes. They are in the order of their insertion. A score is the 8 bytes of a float64, big-endian,
// and a sorted set is in the order of its scores, and then of its members. No collection is empty.
//
// A node refuses a kind that it does not know.
const (
	magic     = "\xffpcr\x00\xc1" // No UTF-8 text has the first or the last byte.
	version   = 1
	headerLen = len(magic) + 2
	scoreLen  = 8
)

type kind byte

const (
	kindUnreadable kind = 0
	kindString     kind = 'e'
	kindHash       kind = 'h'
	kindSet        kind = 's'
	kindSortedSet  kind = 'z'
)

// width returns how many items make up one member: 1 for a set, and 2 for a hash or a sorted set.
func (k kind) width() int {
	if k == kindSet {
		return 1
	}
	return 2
}

func header(k kind, room int) []byte {
	return append(append(make([]byte, 0, headerLen+room), magic...), version, byte(k))
}

// open returns the kind of a stored value, and what follows its header.
func open(stored []byte) (kind, []byte) {
	if !bytes.HasPrefix(stored, []byte(magic)) {
		return kindString, stored
	}
	if len(stored) >= headerLen && stored[len(magic)] == version {
		if k := kind(stored[len(magic)+1]); k == kindString || k == kindHash || k == kindSet || k == kindSortedSet {
			return k, stored[headerLen:]
		}
	}
	return kindUnreadable, nil
}

// StoreString returns the stored form of a string. That is nearly always value itself.
func StoreString(value []byte) []byte {
	if !bytes.HasPrefix(value, []byte(magic)) {
		return value
	}
	return append(header(kindString, len(value)), value...)
}

// Items returns a string as one item, the fields and values of a hash, the members of a set, or the members and
// scores of a sorted set. It returns false for what it cannot read.
func Items(stored []byte) ([][]byte, bool) {
	k, body := open(stored)
	if k == kindString {
		return [][]byte{body}, true
	}
	_, count, ok := locate(k, body, new(sketches), nil)
	if !ok || count == 0 {
		return nil, false
	}
	items := make([][]byte, 0, count*k.width())
	for at := 0; at < len(body); {
		name, value, end := entryAt(k, body, at)
		switch items, at = append(items, name), end; k {
		case kindHash:
			items = append(items, value)
		case kindSortedSet:
			items = append(items, formatScore(decodeScore(value)))
		}
	}
	return items, true
}

// TypeOf returns what TYPE says of a stored value: "string", "hash", "set" or "zset". It returns "unknown"
// for a format that this version cannot read.
func TypeOf(stored []byte) string {
	switch k, _ := open(stored); k {
	case kindString:
		return "string"
	case kindHash:
		return "hash"
	case kindSet:
		return "set"
	case kindSortedSet:
		return "zset"
	}
	return "unknown"
}

// body returns the value without its header, or an error if it is not of the wanted kind.
// A missing key has an empty body of every kind.
func (r *Record) body(want kind) ([]byte, resp.Reply) {
	r.Flush()
	if !r.Exists {
		return nil, resp.Reply{}
	}
	r.Passes++
	switch k, body := open(r.Stored); k {
	case want:
		return body, resp.Reply{}
	case kindUnreadable:
		return nil, errUnreadable
	}
	return nil, errWrongType
}

// itemAt reads the length-prefixed item at an offset in body, without copying it. end is the offset after the item, or
// negative if body is damaged.
func itemAt(body []byte, at int) (item []byte, end int) {
	size, n := binary.Uvarint(body[at:])
	if n <= 0 || size > uint64(len(body)-at-n) {
		return nil, -1
	}
	end = at + n + int(size)
	return body[at+n : end : end], end
}

// entryAt reads the collection member at an offset in body, with its value or encoded score. end is the offset after
// the member, or negative if body is damaged.
func entryAt(k kind, body []byte, at int) (name, value []byte, end int) {
	switch name, end = itemAt(body, at); {
	case end < 0 || k == kindSet:
	case k == kindHash:
		value, end = itemAt(body, end)
	case len(body)-end < scoreLen || math.IsNaN(decodeScore(body[end:])):
		end = -1
	default:
		value, end = body[end:end+scoreLen], end+scoreLen
	}
	return name, value, end
}

func encodeEntry(k kind, name, value []byte) []byte {
	entry := make([]byte, 0, len(name)+len(value)+2*binary.MaxVarintLen32)
	entry = append(binary.AppendUvarint(entry, uint64(len(name))), name...)
	if k == kindHash {
		entry = binary.AppendUvarint(entry, uint64(len(value)))
	}
	return append(entry, value...)
}

func encodeScore(score float64) []byte {
	if score == 0 {
		score = 0 // turn -0 into 0, as Redis does in a small sorted set
	}
	return binary.BigEndian.AppendUint64(nil, math.Float64bits(score))
}

func decodeScore(stored []byte) float64 { return math.Float64frombits(binary.BigEndian.Uint64(stored)) }
