// Package call has the messages between the trials and the program replica.
package call

import (
	"log/slog"
	"time"
)

// Path is where a replica takes a list of Calls with POST. It answers with their Results.
const Path = "/calls"

// ErrorPrefix stands in a replica's log before the error with which it has ended.
const ErrorPrefix = "replica failed: "

// RedisPrefix begins the keys that RedisPattern puts into a cache of their own.
const (
	RedisPrefix  = "app:"
	RedisPattern = RedisPrefix + "*=app"
)

// Op is a method of a cache. A session store has Read, Set and Delete.
type Op string

// The methods of a cache.
const (
	Read       Op = "Read"
	Set        Op = "Set"
	Update     Op = "Update"
	Load       Op = "GetOrLoad"
	Delete     Op = "Delete"
	Clear      Op = "Clear"
	Invalidate Op = "InvalidateTags"
	Add        Op = "Add" // adds 1 in a second cache, which has only numbers
)

// Calls for the trials with slow replicas.
const (
	EndSessions Op = "EndSessions" // of the user Key in the store SCS; needs the flag -users
	Rush        Op = "Rush"        // the application is busy from Value.At on, for RushFor
)

// LoadPage reads a new key through a loader, whose value has Size bytes.
const LoadPage Op = "LoadPage"

// Calls of a cache with a loader and ChangeTimeout.
const (
	ReadRow Op = "ReadRow" // the loader returns Change and Text of Value
	Change  Op = "Change"  // of the Tags, or else of the Keys
)

// RushFor is how long a Rush lasts.
const RushFor = 20 * time.Second

// Store is a kind of session store.
type Store string

// The session stores, by the names of their packages.
const (
	SCS     Store = "scsstore"
	Gorilla Store = "gorillastore"
	Vendure Store = "session"
	Fiber   Store = "fiberstore"
)

// TTL is how long every value lives.
const TTL = time.Hour

// KeepDeleted is that of a cache with Keep, and the longest that is allowed.
const KeepDeleted = 10 * time.Minute

// Call is one call of a cache, or one request with a session.
type Call struct {
	Op    Op
	Store Store // if set, Key is the cookie, and the session holds Value.Text
	Cache string
	Keep  bool // the cache has KeepDeleted
	Key   string
	Value Value    // to store
	Tags  []string // of the value, or to invalidate
	Size  int      // of a page

	AllFields bool // the cache has that codec

	Keys   []string // of a Change
	Commit string   // the URL that its commit requests
}

// Value is what the caches hold. It has the kinds of fields that applications often store.
type Value struct {
	Key    string
	Change int            `json:"change"`
	ID     int64          `json:"id,omitempty"`
	Text   string         `json:"text,omitempty"`
	Bytes  []byte         `json:"bytes,omitempty"`
	At     time.Time      `json:"at,omitzero"`
	Level  slog.Level     `json:"level,omitempty"` // an enum with names
	Extra  map[string]any `json:"extra,omitempty"`
}

// Result is what a Call returned.
type Result struct {
	Err     string // any error but ErrNotFound and ErrDeleted
	Refused bool   // ErrDeleted
	// Found is the value that the caller got, as JSON. After an Update it is the old value.
	Found []byte
	// Cookie is what a Set of a session gives the user.
	Cookie string
	// These two are set only by Read.
	Stored  []byte // the bytes in the cache
	Expires time.Time
	// Loaded says that ReadRow has run the loader.
	Loaded bool
}
