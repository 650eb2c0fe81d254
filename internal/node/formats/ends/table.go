package ends

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
)

const (
	// Room is how many records a Table may have before Trim forgets the oldest quarter.
	Room = 16384
	// maxRecords is the hard limit. It leaves room for the records from the other sides of a partition, which must
	// stay until the merge is over. Beyond it, a logout invalidates the user's tag instead, so EndOtherSessions may
	// also end the current session.
	maxRecords = 4 * Room
	// mergeFor is the time allowed for merging the entries of a member that has returned.
	mergeFor = time.Minute
)

// Table has one node's records of ended sessions. It implements protocol.Ends, and is safe for concurrent use.
type Table struct {
	clock     *hlc.Clock
	store     *cache.Store
	cacheName func(number uint32) string

	silentUntil atomic.Int64 // the uptime until which a member counts as silent, or 0; see NoteSilence
	missing     atomic.Bool  // a member is missing, see Keep; written under mu

	mu        sync.RWMutex // guards what follows; taken after the locks of the roster and the slots
	records   map[Scope]kept
	singles   map[uint64]int // counts the records with a Scope.Only by their tag, because an ID is slow to compute
	changes   uint64         // counts the changes of records, and is never reset
	keepUntil time.Duration
	forgotten uint64 // the version up to which Trim has dropped records, see Forgotten
	forgotAt  uint64
}

type kept struct {
	Record
	change   uint64        // the value of Table.changes when this record last changed
	mergedAt time.Duration // from this uptime on, this node's side of the cluster has none of the ended sessions
}

// NewTable returns an empty table.
func NewTable(clock *hlc.Clock, store *cache.Store, cacheName func(number uint32) string) *Table {
	return &Table{clock: clock, store: store, cacheName: cacheName}
}

// Keep tells the table whether a member is missing. The table drops its records once no member has
// been missing for mergeFor.
func (t *Table) Keep(missing bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.clock.Uptime()
	if missing || t.missing.Load() {
		t.keepUntil = now + mergeFor
	}
	t.missing.Store(missing)
	if now >= t.keepUntil {
		t.records, t.singles = nil, nil
		t.forgotten, t.forgotAt = 0, 0
	}
}

// NoteSilence tells the table whether a member is silent, which keeps MayLack true for mergeFor. That member may drop
// this node long before it is dropped itself, and it is heard again some time before the two have merged.
func (t *Table) NoteSilence(silent bool) {
	now := t.clock.Uptime()
	if silent {
		t.silentUntil.Store(int64(now + mergeFor))
	} else if int64(now) >= t.silentUntil.Load() {
		t.silentUntil.Store(0)
	}
}

// MayLack implements protocol.Ends.
func (t *Table) MayLack() bool { return t.silentUntil.Load() != 0 || t.missing.Load() }

// Note is called when this node answers the listing by which sessions are ended. It keeps r if a member is missing. All
// later writes on this node get higher versions than r.
func (t *Table) Note(r Record) {
	t.clock.Observe(r.Version) // advance the clock even if this node does not keep r, because other members may
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.missing.Load() {
		t.add(r, true)
	}
}

// Merge adds the records of another member, or of a snapshot.
func (t *Table) Merge(list []Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range list {
		t.clock.Observe(r.Version)
		t.add(r, false)
	}
}

// add merges r into the table. listedHere says that this node has answered the listing, so that the session store
// itself deletes the sessions on this node's side of the cluster.
func (t *Table) add(r Record, listedHere bool) {
	// Cap a version from a clock that is too far ahead to follow, or the record would end later logins too.
	r.Version = min(r.Version, t.clock.Present())
	k, known := t.records[r.Scope]
	if !known && len(t.records) >= maxRecords {
		t.store.InvalidateTagIn(cache.AnyCache, r.Tag, r.Version) // the table is full, so end all the user's sessions, even spared ones
		return
	}
	both := union(k.Record, r)
	if both.Version != k.Version || !slices.Equal(both.Spared, k.Spared) {
		t.changes++
		t.keepUntil = t.clock.Uptime() + mergeFor
		k = kept{Record: both, change: t.changes, mergedAt: t.keepUntil}
	}
	if listedHere && r.Version == k.Version {
		k.mergedAt = 0
	}
	if t.records == nil {
		t.records = make(map[Scope]kept)
		t.singles = make(map[uint64]int)
	}
	t.records[r.Scope] = k
	if !known && r.Only != 0 {
		t.singles[r.Tag]++
	}
}

func (t *Table) remove(scope Scope) {
	delete(t.records, scope)
	if scope.Only != 0 {
		t.singles[scope.Tag]--
	}
	if t.singles[scope.Tag] == 0 {
		delete(t.singles, scope.Tag)
	}
}

// Trim forgets the oldest records if there are too many, and returns their number. It first calls raiseFloors,
// which must raise the watermarks of this node's copies to version, so that a merge rejects older entries that they
// lack. No merge may be under way.
func (t *Table) Trim(raiseFloors func(version uint64)) int {
	oldest := t.pickOldest()
	if len(oldest) == 0 {
		return 0
	}
	raiseFloors(oldest[len(oldest)-1].Version)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, k := range oldest {
		if t.records[k.Scope].change == k.change {
			t.remove(k.Scope)
		}
	}
	return len(oldest)
}

// pickOldest returns the records to forget, sorted by version. The watermark that replaces them rejects only
// entries from other sides of a partition, so pickOldest skips the records that have just come from there and may
// still apply to this side's entries.
func (t *Table) pickOldest() (oldest []kept) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.records) <= Room {
		return nil
	}
	now := t.clock.Uptime()
	for _, k := range t.records {
		if now >= k.mergedAt {
			oldest = append(oldest, k)
		}
	}
	if len(oldest) <= Room {
		return nil
	}
	slices.SortFunc(oldest, func(a, b kept) int { return cmp.Compare(a.Version, b.Version) })
	oldest = oldest[:len(oldest)-Room*3/4]
	t.forgotten = max(t.forgotten, oldest[len(oldest)-1].Version)
	t.forgotAt = t.clock.Present()
	return oldest
}

// Forgotten implements protocol.Ends.
func (t *Table) Forgotten() (upTo, at uint64) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.forgotten, t.forgotAt
}

// Empty implements protocol.Ends.
func (t *Table) Empty() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.records) == 0
}

// EndedAt implements protocol.Ends.
func (t *Table) EndedAt(ref cache.Ref, tags []uint64) (version uint64) {
	if len(tags) == 0 {
		tags = []uint64{Untagged(t.cacheName(ref.Cache))}
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, tag := range tags {
		all := t.records[Scope{Tag: tag}]
		version = max(version, all.endedAt(ref.Hash))
		if t.singles[tag] > 0 {
			version = max(version, t.records[Scope{tag, ShortID(ID(ref.Key))}].Version)
		}
	}
	return version
}

// Changes counts the changes of the records. t may be nil.
func (t *Table) Changes() uint64 {
	if t == nil {
		return 0
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.changes
}

// Since returns the records that have changed since Changes returned that count.
func (t *Table) Since(changes uint64) (list []Record) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, k := range t.records {
		if k.change > changes {
			list = append(list, k.Record)
		}
	}
	return list
}
