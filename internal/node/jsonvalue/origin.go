package jsonvalue

import (
	"bytes"

	"github.com/cespare/xxhash/v2"
)

// Origin says who has written a value. It is noted in white space after the JSON, which every reader skips, and
// which every release keeps when it copies or saves an entry. A writer that encodes the value again drops the
// mark. The mark is a checksum, so it also lapses if somebody edits the bytes.
//
// protocol.ByLoader cannot replace it: that is true by chance for values that an application has set in v0.3.0
// or older, and does not tell Loaded from Reloaded.
//
// These numbers and the form of the mark are stored, and must not change.
type Origin uint8

const (
	// Unknown is a write of the application, or a load by a release that leaves no mark.
	Unknown Origin = iota
	// Loaded is the result of a loader.
	Loaded
	// Reloaded is the result of a loader, in place of a value that lacked a field.
	Reloaded
)

// MarkSize is how many bytes Mark adds at most.
const MarkSize = 8

func markOf(text []byte, o Origin) (mark [MarkSize]byte) {
	sum := xxhash.Sum64(text) ^ uint64(o)
	for i := range mark {
		mark[i] = " \t\n\r"[sum>>(2*i)&3]
	}
	return mark
}

// Mark appends the origin to a result of Marshal. Values without a struct get none, because they have no fields.
func (t *Type) Mark(text []byte, o Origin) []byte {
	if t.root.has&structs == 0 {
		return text
	}
	mark := markOf(text, o)
	return append(text, mark[:]...)
}

// OriginOf returns what Mark has noted.
func OriginOf(b []byte) Origin {
	text := b[:max(len(b)-MarkSize, 0)]
	for _, o := range []Origin{Loaded, Reloaded} {
		if mark := markOf(text, o); bytes.HasSuffix(b, mark[:]) {
			return o
		}
	}
	return Unknown
}
