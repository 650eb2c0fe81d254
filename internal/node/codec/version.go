package codec

import "github.com/peercache/peercache/internal/wire"

// Protocol is the version of the messages between nodes. Nodes of different major versions
// never become members of one cluster.
var Protocol = wire.Version{Major: 5, Minor: uint8(minor6)}

// A Feature is something that a node uses only with members that know it. Its value is the first minor version that does.
type Feature uint8

// The minor versions after 5.0, which v0.1.0 speaks. 5.1 was never released, and counts as 5.0.
const (
	minor2 Feature = 2 // v0.2.0
	minor3 Feature = 3 // v0.3.0
	minor4 Feature = 4 // v0.4.0
	minor5 Feature = 5 // v0.5.0
	minor6 Feature = 6
)

// What each version allows, in order. A released row never changes. docs/internals/protocol.md says what a node does beside an older one.
const (
	HasTagRequests  = minor2 // KindTags
	HasKeys         = minor2 // KindKeys and KindTaggedKeys
	HasCertainty    = minor2 // protocol.Answer.DeletionKnown and Exists
	HasReports      = minor2 // protocol.WriteCall.Reports
	HasStamps       = minor2 // protocol.WriteCall.Stamp; older owners cannot read such a write
	HasPinnedValues = minor2 // older owners cannot read a write of one, and older members evict them
	HasWaits        = minor2 // KindWait
	HasClients      = minor2 // KindTable and KindClear
	HasZones        = minor2 // records have a zone, and backups are placed by it
	HasBackupReads  = minor2 // backups answer reads, and owners wait for their leases

	HasConditions   = minor3 // protocol.IfPresent, which older owners ignore, and a stamp on a write that needs no value
	HasFolders      = minor3 // records name a data folder, and KindFolder
	HasClientClock  = minor3 // a client's request for the table has its time of day
	HasCacheNames   = minor3 // the service of KindAsk that lists caches
	HasTallies      = minor3 // the service of KindAsk that counts keys
	HasListedCopies = minor3 // ListKeys.Table
	HasServices     = minor3 // KindService

	HasHistories   = minor4 // a folder's status has a history, members swap it too, and nodes stop together
	HasFreedFloors = minor4 // protocol.Message.Freed and Ancestors, which older members skip
	HasValidates   = minor4 // protocol.Validate, Accept and Unsure, the Offer of a write, and reads at several backups
	HasMoreBackups = minor4 // records may ask for 3 or 4 backups
	HasSharing     = minor4 // KindShare
	HasFailover    = minor4 // records have a Failover, leases and pings say their length, and near copies need a lease

	HasWideMessages  = minor4 // pubsub has payloads over 1 MiB, more than 4,096 patterns, and sharded channels
	HasResumingLinks = minor4 // a link of pubsub resumes where the last one has ended

	HasRemovals = minor5 // protocol.ByLoader and WriteCall.Expires, and the service of KindAsk that ends loads
	HasPatience = minor5 // members ping without the fence too, and a paused member keeps its copies

	HasWaves      = minor5 // KindWave
	HasExtensions = minor5 // Lease.Extends, Want.Extend and protocol.Answer.Extended

	HasPutOff = minor5 // a read whose value has no room on the connection is refused with a code of its own

	HasLanes = minor5 // nodes open further connections to members, and KindLane
	HasEnds  = minor5 // TagFilter.End and Tags.Ends, and a take deletes ended sessions

	HasUrgentSyncs = minor5 // protocol.Message.Urgent, which older members skip

	HasEarlyListings = minor5 // ListKeys.Twice, and the service of KindAsk that counts the keys of a giver

	HasPacks = minor5 // EntryPack

	HasBounds = minor6 // protocol.WriteCall.Bounded and KeepsAge; older members ignore Want.Due and Loaded.Ended

	HasMemberAges = minor6 // records say when a member has turned old, and old members keep extra backups
	HasGaveUp     = minor6 // a goodbye says whether the member has handed its entries over
)

// In reports whether a member of that version knows the feature.
func (f Feature) In(v wire.Version) bool { return v.Minor >= uint8(f) }
