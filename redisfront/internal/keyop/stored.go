package keyop

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// Nodes of all versions read each other's values, so this format must never change:
//
//	a string                     its bytes
//	a string that begins with    magic 1 'e' its bytes
//	  the magic prefix
//	a hash                       magic 1 'h' (field value)...
//	a set                        magic 1 's' member...
//
// The 1 is the byte of the version. A field, a value or a member is its length as a uvarint, and
// then its bytes. They are in the order of their insertion. No hash or set is empty.
const (
	magic     = "\xffpcr\x00\xc1" // No UTF-8 text has the first or the last byte.
	version   = 1
	headerLen = len(magic) + 2
)

type kind byte

const (
	kindUnreadable kind = 0
	kindString     kind = 'e'
	kindHash       kind = 'h'
	kindSet        kind = 's'
)

func header(k kind, room int) []byte {
	return append(append(make([]byte, 0, headerLen+room), magic...), version, byte(k))
}

// open returns the kind of a stored value, and what follows its header.
func open(stored []byte) (kind, []byte) {
	if !bytes.HasPrefix(stored, []byte(magic)) {
		return kindString, stored
	}
	if len(stored) >= headerLen && stored[len(magic)] == version {
		if k := kind(stored[len(magic)+1]); k == kindString || k == kindHash || k == kindSet {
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

// AsString returns the string that a stored value holds, or false if it holds something else.
func AsString(stored []byte) ([]byte, bool) {
	if k, body := open(stored); k == kindString {
		return body, true
	}
	return nil, false
}

// Items returns a string as one item, the fields and values of a hash, or the members of a set. It returns
// false for what it cannot read.
func Items(stored []byte) ([][]byte, bool) {
	k, body := open(stored)
	if k == kindString {
		return [][]byte{body}, true
	}
	items, ok := decodeItems(body)
	return items, ok && len(items) > 0 && (k == kindSet || len(items)%2 == 0)
}

// TypeOf returns what TYPE says of a stored value: "string", "hash" or "set". It returns "unknown"
// for a format that this version cannot read.
func TypeOf(stored []byte) string {
	switch k, _ := open(stored); k {
	case kindString:
		return "string"
	case kindHash:
		return "hash"
	case kindSet:
		return "set"
	}
	return "unknown"
}

// body returns the value without its header, or an error if it is not of the wanted kind.
// A missing key has an empty body of every kind.
func (r *Record) body(want kind) ([]byte, resp.Reply) {
	if !r.Exists {
		return nil, resp.Reply{}
	}
	switch k, body := open(r.Stored); k {
	case want:
		return body, resp.Reply{}
	case kindUnreadable:
		return nil, errUnreadable
	}
	return nil, errWrongType
}

// decodeItems splits the body of a hash or a set. The items share its bytes.
func decodeItems(body []byte) ([][]byte, bool) {
	count := 0
	for rest := body; len(rest) > 0; count++ {
		size, n := binary.Uvarint(rest)
		if n <= 0 || size > uint64(len(rest)-n) {
			return nil, false
		}
		rest = rest[n+int(size):]
	}
	// The room for two more saves a copy when a command adds one member.
	items := make([][]byte, count, count+2)
	for i := range items {
		size, n := binary.Uvarint(body)
		items[i], body = slices.Clip(body[n:n+int(size)]), body[n+int(size):]
	}
	return items, true
}

func encodeItems(k kind, items [][]byte) []byte {
	var length [binary.MaxVarintLen64]byte
	size := 0
	for _, item := range items {
		size += binary.PutUvarint(length[:], uint64(len(item))) + len(item)
	}
	stored := header(k, size)
	for _, item := range items {
		stored = append(binary.AppendUvarint(stored, uint64(len(item))), item...)
	}
	return stored
}
