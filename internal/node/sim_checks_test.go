package node_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/ring"
	"github.com/peercache/peercache/tests/tools/harness"
)

// durability knows which entries must not be lost. Each is set once.
//
// P2 allows losses only if more processes were killed or stopped for long than there are backups,
// counted from the moment when every slot was backed up. After more kills, only entries that were
// acknowledged later must be there. A split may lose an entry that only one side has, see P3. Nearly
// all entries from before a split must be there.
type durability struct {
	mu         sync.Mutex // guards what follows
	acked      map[string]ackedEntry
	lostUntil  time.Duration  // entries that were acknowledged before may be lost
	losses     []harness.Span // when entries may have been lost
	splitUntil time.Duration  // the same, because of a split
	kills      int            // since every slot was last backed up
	// dropped has a version for each slot. A node that went on after a stop may have forgotten
	// entries up to it. So those that only another side has may be lost. With wrong clocks, some
	// of them were set later.
	dropped [cache.Slots]uint64
}

// ackedEntry is an entry whose Set has returned nil.
type ackedEntry struct {
	at      time.Duration // when the Set began
	slot    int
	version uint64
}

func (k *durability) mayLose(in harness.Span) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.lostUntil, k.losses = max(k.lostUntil, in.To), append(k.losses, in)
}

func (k *durability) mayHaveLost(in harness.Span) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.ContainsFunc(k.losses, func(l harness.Span) bool { return l.From <= in.To && in.From <= l.To })
}

func (k *durability) split(at time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.splitUntil = max(k.splitUntil, at)
}

// wentOn notes what a node may have forgotten when it goes on after a stop.
func (k *durability) wentOn(a *nodeRun) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for slot := range k.dropped {
		k.dropped[slot] = max(k.dropped[slot], node.Of(a).Inside().Store.Floor(slot))
	}
}

// killed notes that one of the living processes was killed, or stopped for long.
func (k *durability) killed(at time.Duration, living, backups int, isSplit bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.kills++
	if k.kills > backups || living <= backups || isSplit {
		k.lostUntil, k.losses = max(k.lostUntil, at), append(k.losses, harness.Span{From: at, To: at})
	}
}

func (k *durability) allBackedUp() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.kills = 0
}

// keepWriting sets entries that must not be lost, until the faults are over.
func (s *faultSim) keepWriting(r *rand.Rand) {
	const most = 400
	s.kept.acked = make(map[string]ackedEntry)
	pause := max((s.plan.lasts-s.faultsFrom)/most, time.Millisecond)
	for i := 0; ; i++ {
		select {
		case <-s.over:
			return
		case <-time.After(pause):
		}
		a := s.pick(r)
		if a == nil {
			continue
		}
		key := fmt.Sprint("keep", i)
		begun := s.log.Now()
		hash, answer, err := node.Of(a).Inside().Set(context.Background(), a.Keep.Name(), key, []byte(key))
		if err != nil {
			continue
		}
		s.kept.mu.Lock()
		s.kept.acked[key] = ackedEntry{begun, ring.SlotOf(hash), answer.Version}
		s.kept.mu.Unlock()
	}
}

// How long the nodes may take after the last fault.
const (
	agreeWithin = 30 * time.Second // on the members
	sameWithin  = 10 * time.Second // until they give the same answers
)

// checkCluster checks P2 and P3 when the faults are over.
func (s *faultSim) checkCluster() {
	s.say("the faults are over")
	begun := s.log.Now()
	// watchTables must have noted the end of the last split. No entry from after that time may be lost.
	if !s.await(agreeWithin, func() bool { return s.allActive() && allAgree(s.living()) && !s.splits.open() }) {
		s.broken("P3", "the nodes do not agree within %v: %s", agreeWithin, s.state())
		return
	}
	s.agreedAfter = s.log.Now() - begun
	living := s.living()
	s.say("all %d nodes agree", len(living))
	begun = s.log.Now()
	keys := s.someKeys()
	var different string
	if !s.await(sameWithin, func() bool { different = s.compareAnswers(s.withGuests(living), keys); return different == "" }) {
		s.broken("P3", "not all nodes give the same answers within %v: %s%s", sameWithin, different, s.state())
	}
	s.sameAfter = s.log.Now() - begun
	s.checkNoneIsBack(living[0], keys)
	s.checkNoneIsLost(living)
	s.checkNoneIsRefused(living[0])
	s.checkMemory(living)
}

// someKeys lists up to 300 keys of the cache c.
func (s *faultSim) someKeys() []string {
	var keys []string
	for _, key := range s.log.Keys() {
		if harness.CacheOf(key) == "c" {
			keys = append(keys, key[len("c/"):])
		}
	}
	r := rand.New(rand.NewPCG(s.Seed, 15))
	r.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	return keys[:min(len(keys), 300)]
}

// compareAnswers reads the keys at all nodes and describes the first difference. P1 is checked
// for these reads too.
func (s *faultSim) compareAnswers(living []*nodeRun, keys []string) string {
	answers := make([]map[string][]byte, len(living))
	for i, a := range living {
		d := harness.CallRecord{Client: 200 + i, Node: a.Name(), Call: s.log.Now()}
		var err error
		answers[i], err = a.C.GetMany(context.Background(), keys)
		if err != nil {
			return fmt.Sprintf("%s: %.200v", a.Name(), err)
		}
		for _, key := range keys {
			d := d
			d.Value = harness.Text(answers[i][key], answers[i][key] != nil)
			s.record(a, "c/"+key, d, cluster.DefaultRequestTimeout, nil)
		}
	}
	for _, key := range keys {
		for i, a := range living {
			if answers[i][key] != nil && s.outlivesEviction(a, living, key) {
				harness.FaultTotals.Add("values that only a backup still had", 1)
				s.checkNoneIsBack(a, []string{key})
				delete(answers[i], key) // all others must miss it
			}
		}
		for i := range living {
			if string(answers[i][key]) != string(answers[0][key]) {
				return fmt.Sprintf("%s has %.20q at %s and %.20q at %s:\n%s", key, answers[0][key], living[0].Name(),
					answers[i][key], living[i].Name(), s.log.Tail("c/"+key, harness.ForEver, 20))
			}
		}
	}
	return ""
}

// outlivesEviction reports whether a is the key's backup, and has a value that the owner has evicted.
// An eviction is not replicated, so a goes on answering with that value.
func (s *faultSim) outlivesEviction(a *nodeRun, living []*nodeRun, key string) bool {
	if !s.plan.evicts() {
		return false
	}
	refAt := func(run *nodeRun) cache.Ref {
		ns := node.Behind(run.C).Namespace()
		return cache.Ref{Hash: ns.Hasher.Hash(key), Cache: ns.Number, Key: key}
	}
	backup := node.Of(a).Inside()
	ref := refAt(a)
	slot := ring.SlotOf(ref.Hash)
	view := backup.Members.View()
	if !view.BackupsRead() || slices.Index(view.Table.Place(slot), backup.ID) < 1 {
		return false
	}
	kept, ok := backup.Store.Peek(ref, cache.Owned)
	at := slices.IndexFunc(living, func(run *nodeRun) bool { return node.Of(run).Inside().ID == view.Owner(slot).ID })
	if !ok || kept.Tombstone || at < 0 {
		return false
	}
	owners := node.Of(living[at]).Inside().Store
	if e, ok := owners.Peek(refAt(living[at]), cache.Owned); ok && (!e.Tombstone || e.Version >= kept.Version) {
		return false
	}
	return owners.Forgotten(slot) >= kept.Version
}

// checkNoneIsBack checks that no key has a value that was overwritten, deleted or cleared.
func (s *faultSim) checkNoneIsBack(a *nodeRun, keys []string) {
	got, err := a.C.GetMany(context.Background(), keys)
	if err != nil {
		s.broken("P3", "reading at the end: %v", err)
	}
	clears := s.log.ClearsOf("c")
	for _, key := range keys {
		if got[key] == nil {
			continue
		}
		value := harness.Text(got[key], true)
		if d := s.removedBy(value, s.log.On("c/"+key), clears); d != nil {
			s.broken("P3", "%s has %s at %s, but at %v a %v of %q had replaced it:\n%s", key, value, a.Name(), d.Ret, d.Kind, d.Value, s.log.Tail("c/"+key, harness.ForEver, 20))
		}
	}
}

// maxClockDifference is more than two right clocks differ by.
const maxClockDifference = 10 * time.Millisecond

// removedBy returns the call that must have removed a value: an acknowledged Set, Delete or
// Clear that began after the value's Set had ended. It returns nil if there is none.
//
// If the cluster was split between the two calls, each side may have seen only one of them.
// Then the newer one wins only if clocks are right. Clears are ordered by their number, not by
// a clock. The side with more Clears wins: its values from after its last Clear stay, even if the
// other side's Clear or Set came later.
func (s *faultSim) removedBy(value string, records, clears []harness.CallRecord) *harness.CallRecord {
	i := slices.IndexFunc(records, func(d harness.CallRecord) bool { return d.Kind == harness.CallSet && d.Value == value })
	if i < 0 || records[i].Pending {
		return nil // it may have taken effect at any time
	}
	set := &records[i]
	for i := range records {
		d := &records[i]
		if d.Kind == harness.CallGet || d.Pending || d.Call <= set.Ret+maxClockDifference || d.Kind == harness.CallInvalidate && d.Tags&set.Tags == 0 {
			continue
		}
		between := harness.Span{From: set.Call, To: d.Ret + 1}
		if s.splits.overlap(between) && (s.plan.skewed || s.splits.hadOtherClear(between, clears, d)) {
			continue
		}
		return d
	}
	return nil
}

// forgetAfter is how long every node remembers a deletion. If two sides were apart for longer,
// they drop what may have been deleted.
const forgetAfter = node.Tombstone - 30*time.Second

// keptInSplit is the part of the entries from before a split that must be there after it.
const keptInSplit = 0.95

// checkNoneIsLost checks P2.
func (s *faultSim) checkNoneIsLost(living []*nodeRun) {
	if s.plan.evicts() && !s.Full { // with Full, these entries have a reserve
		return
	}
	if len(living) < s.plan.fence { // every read is a miss
		return
	}
	var sure, fromSplit []string
	s.kept.mu.Lock()
	for key, e := range s.kept.acked {
		switch {
		case e.at > max(s.kept.lostUntil, s.kept.splitUntil):
			sure = append(sure, key)
		case e.at > s.kept.lostUntil && e.version > s.kept.dropped[e.slot] && s.splits.longest(s.log.Now()) < forgetAfter:
			fromSplit = append(fromSplit, key)
		}
	}
	limit := max(s.kept.lostUntil, s.kept.splitUntil)
	s.kept.mu.Unlock() // before any call: virtual time stands still while a goroutine waits for a lock
	s.keptCount = len(sure)
	for _, a := range living {
		if lost := s.lostKeys(a, sure); len(lost) > 0 {
			s.broken("P2", "%s has lost %d of %d entries, for instance %v; none may be lost that was acknowledged after %v", a.Name(), len(lost), len(sure), lost[:min(len(lost), 5)], limit)
		}
		lost := s.lostKeys(a, fromSplit)
		if len(fromSplit) >= 40 && float64(len(lost)) > (1-keptInSplit)*float64(len(fromSplit)) {
			s.broken("P3", "%s has lost %d of %d entries that only a split can have lost", a.Name(), len(lost), len(fromSplit))
		}
		if a == living[0] && !s.Full {
			s.checkCounters(a, limit)
			harness.FaultTotals.Add("entries from before a split", len(fromSplit))
			harness.FaultTotals.Add("of these lost", len(lost))
		}
	}
}

// lostKeys lists the entries that a node does not find, and when they were set.
func (s *faultSim) lostKeys(a *nodeRun, keys []string) []string {
	slices.Sort(keys)
	got, err := a.Keep.GetMany(context.Background(), keys)
	if err != nil {
		s.broken("P3", "%s cannot read the entries that must be there: %.200v", a.Name(), err)
	}
	var lost []string
	for _, key := range keys {
		if string(got[key]) != key {
			s.kept.mu.Lock()
			at := s.kept.acked[key].at
			s.kept.mu.Unlock()
			lost = append(lost, fmt.Sprintf("%s of %v", key, at))
		}
	}
	return lost
}

// checkReads checks P1. It runs after the simulation, as it only takes processor time.
func (s *faultSim) checkReads(t *testing.T) {
	s.T = t
	periods := s.staleAllowed.between()
	s.checked = s.log.CallsIn(periods)
	for key, in := range s.log.Stale(t, periods) {
		s.broken("P1", "%s: a stale read %v:\n%s", key, in, s.log.Tail(key, in.To, 40))
	}
	s.checkRevivals(periods)
	s.checkDeletions(periods)
	for key, d := range s.log.Invented() {
		s.broken("P1", "%s: at %v %s returned %s, which nobody had set:\n%s", key, d.Call, d.Node, d.Value, s.log.Tail(key, d.Ret, 20))
	}
}

// checkRevivals checks that no read goes back behind a miss, unless the value may have been evicted or lost.
func (s *faultSim) checkRevivals(periods []harness.Span) {
	if s.plan.evicts() {
		return
	}
	for _, r := range s.log.Revivals(periods) {
		if in := harness.CacheOf(r.Key); in == "fill" || in == "fresh" { // a miss there is the loader's answer
			continue
		}
		if !s.kept.mayHaveLost(r.In) && !s.splits.overlap(r.In) {
			s.broken("P1", "%s: a deleted value came back %v:\n%s", r.Key, r.In, s.log.Tail(r.Key, r.In.To, 40))
		}
	}
}

// checkDeletions checks what the cache with KeepDeleted promises.
func (s *faultSim) checkDeletions(periods []harness.Span) {
	lostUntil := max(s.kept.lostUntil, s.kept.splitUntil)
	for _, key := range s.log.Keys() {
		if harness.CacheOf(key) != "deleting" || s.plan.skewed { // how old a deletion is depends on the clocks
			continue
		}
		records := s.log.On(key)
		for _, in := range periods {
			if d := revived(records, in, keepsFor, lostUntil); d != nil {
				s.broken("P1", "%s: at %v %s returned %s, whose Set had to be refused:\n%s", key, d.Call, d.Node, d.Value, s.log.Tail(key, d.Ret, 20))
			}
		}
	}
}
