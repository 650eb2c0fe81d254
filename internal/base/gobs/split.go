package gobs

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// split separates a stream's definitions from the parts of its value. An encoder ends a message after each definition,
// even in the middle of the value. So every message but the last ends with one.
//
// A type that first occurs inside an interface inside another, as in a []any of structs, is defined in the middle of a
// message. A kept decoder would remember that type for the next stream, so split refuses such a stream. It also refuses
// data that merely looks like that.
func split(stream []byte) (definitions, parts [][]byte, ok bool) {
	definitions, parts = make([][]byte, 0, 8), make([][]byte, 0, 4)
	var before []byte // the stream up to the end of the latest part
	for rest := stream; ; {
		length, body := cutNumber(rest)
		if length == 0 || length > uint64(len(body)) {
			return nil, nil, false
		}
		message := body[:length]
		rest = body[length:]
		start := indexDefinition(message)
		if len(rest) == 0 {
			return definitions, append(parts, message), start < 0
		}
		if start < 0 {
			return nil, nil, false
		}
		if start > 0 {
			parts = append(parts, message[:start])
			before = stream[:len(stream)-len(body)+start]
		}
		definition := message[start:]
		negatedID, description := cutNumber(definition)
		if indexDefinition(description) >= 0 || mayUse(before, negatedID) {
			return nil, nil, false
		}
		definitions = append(definitions, definition)
	}
}

// indexDefinition returns where the first definition in b may begin, or -1. A definition begins with the negated ID of a
// type, one of gob's seven kinds, and the field with the type's name and ID.
func indexDefinition(b []byte) int {
	for i, first := range b {
		if first != 127 && first < 256-4 { // an ID is at least 64, and has at most four bytes
			continue
		}
		id, rest := cutNumber(b[i:])
		isNegated := id >= 127 && id&1 == 1
		if isNegated && len(rest) > 2 && rest[0] >= 1 && rest[0] <= 7 && rest[1] == 1 {
			return i
		}
	}
	return -1
}

// mayUse reports whether b contains the ID of a type. A new decoder refuses a type that is used before its
// definition, but a kept one would accept it.
func mayUse(b []byte, negatedID uint64) bool {
	id := binary.BigEndian.AppendUint64(make([]byte, 0, 9), negatedID+1) // the lowest bit has the sign
	id = bytes.TrimLeft(id, "\x00")
	return bytes.Contains(b, slices.Insert(id, 0, -byte(len(id))))
}

// cutNumber decodes the unsigned integer at the start of b, and returns 0 if there is none. gob encodes a number
// below 128 as one byte, and any other as its negated length followed by its big-endian bytes.
func cutNumber(b []byte) (number uint64, rest []byte) {
	if len(b) == 0 {
		return 0, nil
	}
	if b[0] < 128 {
		return uint64(b[0]), b[1:]
	}
	end := 1 + int(-b[0])
	if end > min(len(b), 9) {
		return 0, nil
	}
	for _, digit := range b[1:end] {
		number = number<<8 | uint64(digit)
	}
	return number, b[end:]
}
