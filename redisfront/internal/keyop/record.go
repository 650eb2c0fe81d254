// Package keyop has the Redis commands on one key, as functions of that key's state. It knows no
// cluster and no clock.
package keyop

import "github.com/peercache/peercache/redisfront/internal/resp"

// Record is the state of one key while commands run on it.
type Record struct {
	Exists bool
	// Stored is the value as the cache has it. Others share these bytes, so a command replaces
	// them and never changes them.
	Stored  []byte
	Expires int64 // in milliseconds since 1970; 0: never

	Changed       bool // a command has written or deleted the key
	ExpiryChanged bool // a command has set or removed Expires
}

// Access says how a command uses its key, and so which call of the cache it needs.
type Access uint8

const (
	// Reads needs only the value.
	Reads Access = iota
	// ReadsExpiry needs the time to live too.
	ReadsExpiry
	// Overwrites replaces the record, and does not look at it.
	Overwrites
	// Edits may write, depending on the record.
	Edits
)

// Op is a command on one key, with checked arguments.
type Op struct {
	Key    []byte
	Access Access
	// Run changes the record and returns the reply. now is in milliseconds since 1970. It may run
	// several times. If the reply is an error, the record is unchanged.
	Run func(r *Record, now int64) resp.Reply
}
