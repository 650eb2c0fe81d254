// Package resp reads commands and writes replies in the Redis protocol, versions 2 and 3.
//
// It is used instead of redcon, which lacks version 3 and a limit on the size of a command. It does not allocate for GET or SET.
package resp

// Type is the type of a reply.
type Type uint8

// The types of replies. RESP2 has no Map and no Set, and gets an Array for them.
const (
	TypeNull Type = iota
	TypeStatus
	TypeError
	TypeInt
	TypeBulk
	TypeArray
	TypeMap // Items has alternating keys and values
	TypeSet
	TypeText // a verbatim string in RESP3, and a Bulk in RESP2

	TypeDouble    // Bytes has its digits; a Bulk in RESP2
	TypePairs     // an array of two-element arrays in RESP3, and a flat array in RESP2; Items is always flat
	TypeNullArray // a null array, which RESP2 distinguishes from a null string
)

// Reply is the answer to a command, in either version of the protocol. The zero Reply is null.
type Reply struct {
	Type  Type
	Int   int64
	Bytes []byte // the content of a status, an error, a bulk string or a text; must not be modified
	Items []Reply
}

// Status returns a simple string, such as "OK".
func Status(s string) Reply { return Reply{Type: TypeStatus, Bytes: []byte(s)} }

// Error returns an error. Its text begins with its code, such as "ERR".
func Error(s string) Reply { return Reply{Type: TypeError, Bytes: []byte(s)} }

// Int returns an integer.
func Int(n int64) Reply { return Reply{Type: TypeInt, Int: n} }

// Bulk returns a string of any bytes.
func Bulk(b []byte) Reply { return Reply{Type: TypeBulk, Bytes: b} }

// Array returns a list of replies.
func Array(items ...Reply) Reply { return Reply{Type: TypeArray, Items: items} }

// Nested converts a TypePairs reply to its RESP3 shape, an array of two-element arrays.
func (r *Reply) Nested() Reply {
	pairs := make([]Reply, len(r.Items)/2)
	for i := range pairs {
		pairs[i] = Array(r.Items[2*i : 2*i+2]...)
	}
	return Array(pairs...)
}
