package session

import (
	"cmp"
	"encoding/json"
	"errors"
	"strconv"
)

// ID is an identifier from the shop's database: a string or a number. A number keeps all
// digits with which it was written. So the numbers 1 and 1.0 are different IDs, and neither
// equals the string "1".
//
// The zero ID is an absent one. IDs can be compared with ==.
type ID struct {
	kind idKind
	text string // the string, or the number as in JSON
}

const anID = "a string or a number"

type idKind uint8

const (
	absentID idKind = iota
	nullID
	stringID
	numberID
)

// StringID returns the ID that is the string s.
func StringID(s string) ID { return ID{stringID, s} }

// NumberID returns the ID that is the number n.
func NumberID(n int64) ID { return ID{numberID, strconv.FormatInt(n, 10)} }

// NullID returns the ID that is written as null. The zero ID is not written at all.
func NullID() ID { return ID{kind: nullID} }

// String returns the string, or the digits of the number. It returns "" for a null or
// absent ID.
func (id ID) String() string { return id.text }

// IsNumber reports whether the ID is a number.
func (id ID) IsNumber() bool { return id.kind == numberID }

// IsNull reports whether the ID is null. An absent one is not.
func (id ID) IsNull() bool { return id.kind == nullID }

// IsZero reports whether the ID is absent. A field with the JSON option omitzero is then
// not written.
func (id ID) IsZero() bool { return id.kind == absentID }

// MarshalJSON writes the ID. It writes an absent one as null.
func (id ID) MarshalJSON() ([]byte, error) {
	if id.kind == stringID {
		return encode(id.text)
	}
	return []byte(cmp.Or(id.text, "null")), nil
}

// UnmarshalJSON reads a string, a number or null.
func (id *ID) UnmarshalJSON(b []byte) error {
	var s *string
	var n json.Number
	switch err := json.Unmarshal(b, &s); {
	case err == nil && s == nil:
		*id = NullID()
	case err == nil:
		*id = StringID(*s)
	case json.Unmarshal(b, &n) == nil:
		*id = ID{numberID, n.String()}
	default:
		return errors.New("session: an ID must be " + anID)
	}
	return nil
}
