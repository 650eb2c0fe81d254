package codec

import (
	"github.com/peercache/peercache/internal/node/formats/compat"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// Protocol is the version of the messages between nodes. Nodes of different major versions
// never become members of one cluster.
var Protocol = wire.Version{Major: 5, Minor: compat.Minor}

// The kinds of frames that nodes send each other.
const (
	KindGet wire.Kind = iota + 1
	KindSet
	KindDelete
	KindGetMany
	KindCopy
	KindFetch
	KindRelay
	KindMembers
	KindMeet
	KindBatch
	KindTraced
	KindPrepare
	KindAsk
	KindAdd
	KindTouch
	KindLoaded
	KindReach
	KindTags
	KindKeys
	KindWait
	KindTable
	KindClear
	KindTaggedKeys
	KindFolder
	KindService
	KindShare
	KindLane
	KindWave
	KindChanges
	KindEdit

	KindCount = iota + 1
)

// A node has no authority while its process was suspended and may have missed
// writes, and while fewer members answer it than Config.Fence asks for.

// kind is how a kind of frame is handled. A row allows nothing that it does not name.
type kind struct {
	name string // in Stats. A kind without a name is refused.
	// always: a node without authority handles it too. Otherwise it answers NotExecuted.
	always bool
	// writes: it is a write of one key, and op says what it does.
	writes bool
	op     protocol.Op
}

// kinds is the table of all kinds of frames.
var kinds = [KindCount]kind{
	KindGet:     {name: "get", always: true}, // but see WithoutAuthority
	KindSet:     {name: "set", writes: true, op: protocol.OpSet},
	KindDelete:  {name: "delete", writes: true, op: protocol.OpDelete},
	KindAdd:     {name: "add", writes: true, op: protocol.OpAdd},
	KindTouch:   {name: "touch", writes: true, op: protocol.OpTouch},
	KindEdit:    {name: "edit", writes: true, op: protocol.OpEdit},
	KindLoaded:  {name: "loaded"},                 // the result of a loader
	KindGetMany: {name: "get_many", always: true}, // but see WithoutAuthority
	KindKeys:    {name: "keys", always: true},     // but without authority the answer is Stalled
	KindWait:    {name: "wait", always: true},     // one-way, and only a reason to read
	KindCopy:    {name: "copy", always: true},     // a joining node copies entries ahead
	KindFetch:   {name: "fetch", always: true},    // a new holder gets the entries that it lacks
	KindMembers: {name: "members", always: true},  // all that two nodes know of members and clears
	KindMeet:    {name: "meet", always: true},     // whether two active nodes have served apart
	KindReach:   {name: "reach", always: true},    // whether the receiver can connect to a third member
	KindTags:    {name: "tags", always: true},     // invalidated tags that the receiver may lack
	KindRelay:   {name: "relay", always: true},    // whether the receiver can relay to a third member
	KindPrepare: {name: "prepare", always: true},  // the sender is about to leave
	KindAsk:     {name: "ask", always: true},      // a question between applications
	KindTable:   {name: "table", always: true},    // a client follows the members
	KindClear:   {name: "clear"},                  // a member clears for a client
	KindTraced:  {name: "traced", always: true},   // another request: its own row counts
	KindBatch:   {name: "batch", always: true},    // messages, which have no answer

	KindTaggedKeys: {name: "tagged_keys", always: true}, // like KindKeys
	KindFolder:     {name: "folder", always: true},      // what a starting node has found in its data folder
	KindService:    {name: "service", always: true},     // one-way, between packages above cluster
	KindShare:      {name: "share", always: true},       // offers a connection; as a request, leaves one for the offered one
	KindLane:       {name: "lane", always: true},        // one-way, opens a connection for large answers
	KindWave:       {name: "wave", always: true},        // between the nodes that join or leave together, and their leader
	KindChanges:    {name: "changes", always: true},     // of local caches; their ends may be one-way
}

// Known reports whether a node handles a kind.
func Known(k wire.Kind) bool { return int(k) < len(kinds) && kinds[k].name != "" }

// KindName returns the name of a kind.
func KindName(k wire.Kind) string { return kinds[k].name }

// Writes reports whether a kind is a write of one key.
func Writes(k wire.Kind) bool { return Known(k) && kinds[k].writes }

// OpOf returns what a write does to its key.
func OpOf(k wire.Kind) protocol.Op { return kinds[k].op }

// NeedsAuthority reports whether only a node with authority may handle a kind. It is
// true for a kind that is not in the table.
func NeedsAuthority(k wire.Kind) bool { return !Known(k) || !kinds[k].always }

// WithoutAuthority returns the status that a node without authority answers instead
// of s.
func WithoutAuthority(s protocol.Status) protocol.Status {
	switch s {
	case protocol.Found, protocol.Missing, protocol.Unknown, protocol.YourTurn, protocol.OutOfRange, protocol.Declined:
		return protocol.NotExecuted
	case protocol.Partial, protocol.NotMine, protocol.NotExecuted, protocol.Overloaded, protocol.Failed, protocol.Fenced, protocol.Loading:
		return s // these do not depend on what the node has in memory
	case protocol.Changed, protocol.Deleted, protocol.Full, protocol.Panicked:
		return s // these do, but only refuse something
	}
	return protocol.Unavailable // after a Written: the write may still take effect
}
