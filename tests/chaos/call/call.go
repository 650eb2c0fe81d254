// Package call has the messages between the trials and the program replica.
package call

import "time"

// Path is where a replica takes a list of Calls with POST. It answers with their Results.
const Path = "/calls"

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
	ReadRow Op = "ReadRow" // the loader returns Change and Text of Value, and JSON loses the Text
	Change  Op = "Change"  // of the Tags, or else of the Keys
)

// Accounts is such a cache. It has the codec AllFields in the versions that offer it.
const Accounts = "accounts"

// RushFor is how long a Rush lasts.
const RushFor = 20 * time.Second

// Store is a kind of session store.
type Store string

// The session stores, by the names of their packages.
const (
	SCS     Store = "scsstore"
	Gorilla Store = "gorillastore"
	Vendure Store = "session"
)

// TTL is how long every value lives.
const TTL = time.Hour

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
	// These two are set by ReadRow.
	Loaded     bool // the loader has run
	HasTargets bool // this version has Node.Change and AllFields
}
