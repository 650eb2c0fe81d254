package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/cluster"
)

// figure is a metric that is a number in T.
type figure[T any] struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(*T) float64
}

const (
	counter = prometheus.CounterValue
	gauge   = prometheus.GaugeValue
)

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("peercache_"+name, help, labels, nil)
}

func ofCache(kind prometheus.ValueType, name, help string, value func(*cluster.CacheStats) float64) figure[cluster.CacheStats] {
	return figure[cluster.CacheStats]{desc(name, help, "cache"), kind, value}
}

func hits(source string, value func(*cluster.CacheStats) float64) figure[cluster.CacheStats] {
	d := prometheus.NewDesc("peercache_hits_total", "Reads that found a value, by where it was: in the memory of this node, which owns it (owned), is its backup (backup) or has a near copy (near), or on another node (peer).", []string{"cache"}, prometheus.Labels{"source": source})
	return figure[cluster.CacheStats]{d, counter, value}
}

// ofCaches are the metrics with the label cache.
var ofCaches = []figure[cluster.CacheStats]{
	hits("owned", func(s *cluster.CacheStats) float64 { return float64(s.HitsOwned - s.HitsBackup) }),
	hits("backup", func(s *cluster.CacheStats) float64 { return float64(s.HitsBackup) }),
	hits("near", func(s *cluster.CacheStats) float64 { return float64(s.HitsNear) }),
	hits("peer", func(s *cluster.CacheStats) float64 { return float64(s.HitsPeer) }),
	ofCache(counter, "hits_unusable_total", "Hits whose value did not fit this node's type or codec, so that the call loaded it again or missed.",
		func(s *cluster.CacheStats) float64 { return float64(s.HitsUnusable) }),
	ofCache(counter, "misses_total", "Reads that found no value on any node, whether it was loaded then or not.",
		func(s *cluster.CacheStats) float64 { return float64(s.Misses) }),
	ofCache(counter, "misses_evicted_total", "Misses whose key was evicted lately, and would not have expired or been cleared since. The key's owner counts them.",
		func(s *cluster.CacheStats) float64 { return float64(s.MissesEvicted) }),
	ofCache(counter, "reads_failed_total", "Reads that returned an error. A missing value is none.",
		func(s *cluster.CacheStats) float64 { return float64(s.FailedReads) }),
	ofCache(counter, "reads_overloaded_total", "Failed reads that returned ErrOverloaded.",
		func(s *cluster.CacheStats) float64 { return float64(s.OverloadedReads) }),
	ofCache(counter, "reads_hedged_total", "Reads that also went to the key's backup, because its owner was slow.",
		func(s *cluster.CacheStats) float64 { return float64(s.Hedged) }),
	ofCache(counter, "reads_hedged_won_total", "Hedged reads that the backup has answered.",
		func(s *cluster.CacheStats) float64 { return float64(s.HedgesWon) }),
	ofCache(counter, "undecodable_total", "Reads of values that the Codec of this node cannot decode. The caller gets a miss.",
		func(s *cluster.CacheStats) float64 { return float64(s.Undecodable) }),
	ofCache(counter, "mismatched_total", "Reads of JSON that was written for another version of the type.",
		func(s *cluster.CacheStats) float64 { return float64(s.Mismatched) }),
	ofCache(counter, "incomplete_total", "Reads of JSON that lacks a field which was added to the type.",
		func(s *cluster.CacheStats) float64 { return float64(s.Incomplete) }),
	ofCache(counter, "writes_total", "Sets, Deletes and other calls that write a key.",
		func(s *cluster.CacheStats) float64 { return float64(s.Writes) }),
	ofCache(counter, "writes_refused_total", "Writes that returned ErrChanged or ErrDeleted.",
		func(s *cluster.CacheStats) float64 { return float64(s.Refused) }),
	ofCache(counter, "writes_refused_deleted_total", "Refused writes whose key was deleted for certain.",
		func(s *cluster.CacheStats) float64 { return float64(s.RefusedDeleted) }),
	ofCache(counter, "writes_refused_in_doubt_total", "Refused writes that returned ErrMaybeDeleted: the key may be new.",
		func(s *cluster.CacheStats) float64 { return float64(s.RefusedInDoubt) }),
	ofCache(counter, "writes_failed_total", "Writes and Clears that returned another error.",
		func(s *cluster.CacheStats) float64 { return float64(s.FailedWrites) }),
	ofCache(counter, "writes_overloaded_total", "Failed writes that returned ErrOverloaded, and have changed nothing.",
		func(s *cluster.CacheStats) float64 { return float64(s.OverloadedWrites) }),
	ofCache(counter, "writes_full_total", "Failed writes that returned ErrFull: a cache with NeverEvict has used up its reserve.",
		func(s *cluster.CacheStats) float64 { return float64(s.Full) }),
	ofCache(counter, "not_stored_total", "Values that the cache could not take: they cannot be encoded, are too large, or have too many tags.",
		func(s *cluster.CacheStats) float64 { return float64(s.NotStored) }),
	ofCache(counter, "tags_forgotten_total", "Invalidated tags that did not fit into memory. Older tagged entries of the cache are removed with them.",
		func(s *cluster.CacheStats) float64 { return float64(s.TagsForgotten) }),
	ofCache(counter, "tag_listings_total", "Listings of the keys with a tag, such as the sessions of a user. Each scans the entries of all members.",
		func(s *cluster.CacheStats) float64 { return float64(s.TagListings) }),
	ofCache(counter, "tags_backfilled_total", "Values without tags that such a listing has tagged.",
		func(s *cluster.CacheStats) float64 { return float64(s.TagsBackfilled) }),
	ofCache(counter, "sessions_postponed_total", "Saves that did not wait, because they only postponed the end of a session.",
		func(s *cluster.CacheStats) float64 { return float64(s.Postponed) }),
	ofCache(counter, "sessions_postpone_failed_total", "Such saves that were given up in the background. The session ends earlier.",
		func(s *cluster.CacheStats) float64 { return float64(s.PostponesFailed) }),
	ofCache(counter, "deletes_unconfirmed_total", "Deletes and Clears that returned a PartialError: a member may still serve the old value.",
		func(s *cluster.CacheStats) float64 { return float64(s.Unconfirmed) }),
	ofCache(gauge, "removals_pending", "Keys, tags and clears that this node goes on removing after a failed call.",
		func(s *cluster.CacheStats) float64 { return float64(s.RemovalsPending) }),
	ofCache(counter, "removals_dropped_total", "Failed removals that did not fit into the queue. Old values may stay until they expire.",
		func(s *cluster.CacheStats) float64 { return float64(s.RemovalsDropped) }),
	ofCache(counter, "clears_total", "Clears.",
		func(s *cluster.CacheStats) float64 { return float64(s.Clears) }),
	ofCache(counter, "loads_total", "Keys for which a loader ran on this node.",
		func(s *cluster.CacheStats) float64 { return float64(s.Loads) }),
	ofCache(counter, "load_seconds_total", "How long these loads took together.",
		func(s *cluster.CacheStats) float64 { return s.LoadTime.Seconds() }),
	ofCache(counter, "loads_failed_total", "Loads that returned an error. A missing value is none.",
		func(s *cluster.CacheStats) float64 { return float64(s.LoadFailures) }),
	ofCache(counter, "loads_shared_total", "Reads that got the result of a loader that ran for another read.",
		func(s *cluster.CacheStats) float64 { return float64(s.LoadsShared) }),
	ofCache(counter, "loads_marked_total", "Loads that were not stored, because a Change of the key was under way, or may have been, or because the key had too many queries.",
		func(s *cluster.CacheStats) float64 { return float64(s.LoadsMarked) }),
	ofCache(counter, "refreshes_failed_total", "Refreshes whose loader failed or took too long. The old value is still served.",
		func(s *cluster.CacheStats) float64 { return float64(s.RefreshFailures) }),
	ofCache(gauge, "waiters", "Calls of Wait and Watch that run on this node.",
		func(s *cluster.CacheStats) float64 { return float64(s.Waiters) }),
	ofCache(counter, "waits_woken_total", "Changes that Wait and Watch have returned.",
		func(s *cluster.CacheStats) float64 { return float64(s.WaitsWoken) }),
	ofCache(counter, "waits_in_doubt_total", "Reads of Wait and Watch that failed. They are repeated, and a change is seen late.",
		func(s *cluster.CacheStats) float64 { return float64(s.WaitsInDoubt) }),
	ofCache(counter, "waits_polled_total", "Reads of Wait and Watch that followed a pause, because the key's owner was too old or too full to park a wait.",
		func(s *cluster.CacheStats) float64 { return float64(s.WaitsPolled) }),
	ofCache(gauge, "entries", "Entries on this node, with backups and near copies.",
		func(s *cluster.CacheStats) float64 { return float64(s.Entries) }),
	ofCache(gauge, "entries_bytes", "Memory of these entries.",
		func(s *cluster.CacheStats) float64 { return float64(s.Bytes) }),
	ofCache(counter, "evictions_total", "Entries that were removed to make room. Near copies do not count.",
		func(s *cluster.CacheStats) float64 { return float64(s.Evictions) }),
	ofCache(counter, "evictions_protected_total", "Evictions from a cache with a reserve or KeepDeleted. For sessions these are logouts.",
		func(s *cluster.CacheStats) float64 { return number(s.Protected) * float64(s.Evictions) }),
	ofCache(gauge, "copies_missing", "About how many entries this node should have a copy of, and had no room for. A crash of their other holders loses them.",
		func(s *cluster.CacheStats) float64 { return float64(s.CopiesMissing) }),
	ofCache(gauge, "copies_missing_protected", "The same, for a cache with a reserve or KeepDeleted.",
		func(s *cluster.CacheStats) float64 { return number(s.Protected) * float64(s.CopiesMissing) }),
	ofCache(counter, "expirations_total", "Entries that were removed because their time was over.",
		func(s *cluster.CacheStats) float64 { return float64(s.Expirations) }),
	ofCache(gauge, "local_cache_size", "The Size of a local cache: entries, or their weight if it has a Weigher. 0 for a shared cache.",
		func(s *cluster.CacheStats) float64 { return float64(s.Size) }),
	ofCache(counter, "local_cache_drops_total", "Times that a local cache has dropped all its values by itself.",
		func(s *cluster.CacheStats) float64 { return float64(s.Drops) }),
	ofCache(counter, "local_cache_verified_total", "Values that a local cache with Verify has compared with their source.",
		func(s *cluster.CacheStats) float64 { return float64(s.Verified) }),
	ofCache(counter, "local_cache_differed_total", "Compared values that differed from their source, although no change had named them.",
		func(s *cluster.CacheStats) float64 { return float64(s.Differed) }),
}

func node(kind prometheus.ValueType, name, help string, value func(*cluster.Stats) float64) figure[cluster.Stats] {
	return figure[cluster.Stats]{desc(name, help), kind, value}
}

// ofNode are the metrics without labels.
var ofNode = []figure[cluster.Stats]{
	node(gauge, "caches", "Caches that the cluster knows. The limit is 4,096.",
		func(s *cluster.Stats) float64 { return float64(len(s.Caches)) }),
	node(gauge, "client", "1 on a client, which holds no entries, and 0 on a member.",
		func(s *cluster.Stats) float64 { return number(s.Client) }),
	node(gauge, "clients_connected", "Clients that are connected to this member. The limit is 512.",
		func(s *cluster.Stats) float64 { return float64(s.Clients) }),
	node(gauge, "memory_bytes", "Memory that entries take.",
		func(s *cluster.Stats) float64 { return float64(s.Store.Bytes) }),
	node(gauge, "memory_decoded_bytes", "Memory that decoded values take. They give it back to entries, and count in peercache_memory_bytes only on a full node.",
		func(s *cluster.Stats) float64 { return float64(s.Store.DecodedBytes) }),
	node(gauge, "memory_cold_bytes", "The part of peercache_memory_bytes that cold entries take. A read of one copies its value.",
		func(s *cluster.Stats) float64 { return float64(s.Store.ColdBytes) }),
	node(gauge, "memory_mapped_bytes", "Memory outside Go's heap that holds cold entries. Go's metrics and heap profiles do not show it.",
		func(s *cluster.Stats) float64 { return float64(s.Store.MappedBytes) }),
	node(gauge, "memory_near_bytes", "The part of peercache_memory_bytes that near copies take. They give it back to other entries.",
		func(s *cluster.Stats) float64 { return float64(s.Store.Near.Bytes) }),
	node(gauge, "memory_limit_bytes", "Config.Memory.",
		func(s *cluster.Stats) float64 { return float64(s.Store.Budget) }),
	node(gauge, "slots_owned", "Slots that this node owns. A cluster has 4,096.",
		func(s *cluster.Stats) float64 { return float64(s.SlotsOwned) }),
	node(gauge, "slots_moving", "Owned slots that this node does not serve yet. Calls for their keys wait.",
		func(s *cluster.Stats) float64 { return float64(max(s.SlotsOwned-s.SlotsActive, 0)) }),
	node(gauge, "slots_backed_up", "Owned slots that every backup has copied. A full node may still lack entries: see peercache_copies_missing. 0 if Config.Backups asks for a backup and no other node is left.",
		slotsBackedUp),
	node(gauge, "slots_without_backup", "Owned slots that no connected node is known to have a full copy of.",
		func(s *cluster.Stats) float64 { return float64(s.SlotsWithoutBackup) }),
	node(gauge, "slots_in_one_zone", "Owned slots that no connected node of another zone is known to have a full copy of.",
		func(s *cluster.Stats) float64 { return float64(s.SlotsInOneZone) }),
	node(counter, "slots_lost_total", "Slots that this node has taken over while no node had a copy. Their entries were lost.",
		func(s *cluster.Stats) float64 { return float64(s.SlotsLost) }),
	node(counter, "dropped_in_doubt_total", "Entries that this node has dropped after a pause, a partition or a restart, because they may have been deleted elsewhere.",
		func(s *cluster.Stats) float64 { return float64(s.DroppedInDoubt) }),
	node(gauge, "slots_backing", "Slots of other nodes of which this node is a backup.",
		func(s *cluster.Stats) float64 { return float64(s.SlotsBacking) }),
	node(gauge, "slots_extra", "Slots of which this node keeps an extra backup, because their other holders have all joined in the last minute.",
		func(s *cluster.Stats) float64 { return float64(s.SlotsExtra) }),
	node(gauge, "slots_readable", "Slots of other nodes that this node answers reads of now, as their backup.",
		func(s *cluster.Stats) float64 { return float64(s.SlotsReadable) }),
	node(counter, "copied_entries_total", "Entries copied to or from this node for a join or a leave.",
		func(s *cluster.Stats) float64 { return float64(s.Copied) }),
	node(gauge, "restored_entries", "Entries that this node has restored from its data folder at its start.",
		func(s *cluster.Stats) float64 { return float64(s.Restored) }),
	node(gauge, "files_missing", "Nodes whose saved entries this node still serves without. Entries that only they have are misses.",
		func(s *cluster.Stats) float64 { return float64(len(s.FilesMissing)) }),
	node(counter, "pauses_total", "How often the process was paused for over a second.",
		func(s *cluster.Stats) float64 { return float64(s.Pauses) }),
	node(gauge, "members_silent", "Members that seem to hang, or that were dropped and may be back within the patience.",
		func(s *cluster.Stats) float64 { return float64(len(s.Silent)) }),
	node(gauge, "in_minority", "1 while this node serves nothing, because less than half of the members answer it.",
		func(s *cluster.Stats) float64 { return number(s.InMinority) }),
	node(gauge, "leases", "Near copies that other nodes may have of entries of this node.",
		func(s *cluster.Stats) float64 { return float64(s.Leases) }),
	node(gauge, "calls_waiting", "Calls of this node's application that wait for an answer.",
		func(s *cluster.Stats) float64 { return float64(s.Waiting) }),
	node(gauge, "waits_parked", "Waits of other nodes for a change of a key of this node. The limit is 32,768.",
		func(s *cluster.Stats) float64 { return float64(s.WaitsParked) }),
	node(gauge, "writes_waiting_bytes", "Memory of writes to keys of this node that wait for other nodes. Beyond an eighth of Config.Memory writes are refused.",
		func(s *cluster.Stats) float64 { return float64(s.WritingBytes) }),
	node(counter, "messages_dropped_total", "Messages that did not fit into a queue. They are asked for again.",
		func(s *cluster.Stats) float64 { return float64(s.Dropped) }),
	node(counter, "messages_malformed_total", "Messages that this node did not understand.",
		func(s *cluster.Stats) float64 { return float64(s.Malformed) }),
}

// slotsBackedUp differs from Stats.SlotsBackedUp on a single node. That has all the backups that it
// can have, but an alert must see that it has none.
func slotsBackedUp(s *cluster.Stats) float64 {
	if s.Backups == 0 && s.BackupsWanted > 0 {
		return 0
	}
	return float64(s.SlotsBackedUp)
}

var (
	info          = desc("node_info", "Always 1. The label has the name by which other nodes know this one.", "node")
	ready         = desc("ready", "1 if Node.Ready returns nil.")
	members       = desc("members", "Members that this node knows: joining, alive, leaving, or lost within the last minute (dead).", "state")
	notRestored   = desc("not_restored", "1 if this node has started without the entries of its data folder. The label says why.", "cause")
	restoreFailed = desc("restore_failed_timestamp_seconds", "When this node started without saved entries that no backup makes up for. The label file is for -data-override, and empty if no file is kept.", "cause", "file")
	messages      = desc("messages_total", "Messages without an answer of their own that were sent to other nodes.", "kind")
	revocations   = desc("revocation_duration_seconds", "How long writes have waited until no node had an older near copy.")
	requests      = desc("request_duration_seconds", "How long requests to other nodes took, the failed ones included.", "kind")
	peerConnected = desc("peer_connected", "1 if there is a connection to the other node.", "peer")
	peerRelayed   = desc("peer_relayed", "1 if the other node can only be reached through a third one.", "peer")
	peerFailures  = desc("peer_failures_total", "Requests that the other node did not answer.", "peer")
	peerQueued    = desc("peer_queued_bytes", "Messages that wait for the connection to the other node.", "peer")
	peerReads     = desc("peer_read_duration_seconds", "How long the other node took to answer reads.", "peer")

	peerAnnouncements = desc("peer_announcement_duration_seconds", "How long the other node took to confirm changes of local caches.", "peer")

	others = []*prometheus.Desc{info, verdict, condition, ready, members, notRestored, restoreFailed, messages, revocations, requests, peerConnected, peerRelayed, peerFailures, peerQueued, peerReads, peerAnnouncements, localDrops, localLastDrop, localOlderNode, localUnreached}
)
