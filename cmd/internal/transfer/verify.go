package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"time"
)

// checkEmpty returns ErrNotEmpty if the target already has a key with one of the job's prefixes in one of these databases.
func (j *job) checkEmpty(databases []int) error {
	for _, db := range databases {
		err := j.targets[0].use(db)
		if err == nil {
			err = j.targets[0].scan(j.Prefixes, func([][]byte) error { return fmt.Errorf("%w, in database %d", ErrNotEmpty, db) })
		}
		if err != nil && !errors.Is(err, errNoDatabase) {
			return err
		}
	}
	return nil
}

// checklist has the keys that one database of the target should have. It takes 16 bytes for each.
type checklist struct {
	entries  []checklistEntry
	outcomes []outcome // the distinct outcomes, to which the entries refer by index
}

type checklistEntry struct {
	hash    uint64 // of the key
	expires uint32 // in seconds of Unix time
	outcome uint8  // an index into checklist.outcomes
	found   bool   // the final scan of the target has seen the key
}

var checklistSeed = maphash.MakeSeed()

func (l *checklist) add(key []byte, expires time.Time, o outcome) {
	if !slices.Contains(l.outcomes, o) {
		l.outcomes = append(l.outcomes, o)
	}
	e := checklistEntry{hash: maphash.Bytes(checklistSeed, key), expires: math.MaxUint32, outcome: uint8(slices.Index(l.outcomes, o))}
	if !expires.IsZero() {
		e.expires = uint32(min(expires.Unix(), math.MaxUint32))
	}
	l.entries = append(l.entries, e)
}

// checkOff marks a key as found in the target, and reports whether it is on the list. The entries must be sorted by hash.
func (l *checklist) checkOff(key []byte) bool {
	hash := maphash.Bytes(checklistSeed, key)
	i, listed := slices.BinarySearchFunc(l.entries, hash, func(e checklistEntry, hash uint64) int { return cmp.Compare(e.hash, hash) })
	for ; i < len(l.entries) && l.entries[i].hash == hash; i++ { // the source's SCAN may have returned the key twice
		l.entries[i].found = true
	}
	return listed
}

// checkKept scans the target after the copy, and reports the copied keys that are gone as evicted, unless they may have
// expired. A full cache accepts every write, so only this shows the loss. It checks each key, because the target's
// other keys would distort a total count.
func (j *job) checkKept(db int, l *checklist) error {
	if j.DryRun || len(l.entries) == 0 && !j.CountOthers {
		return nil
	}
	if err := j.targets[0].use(db); errors.Is(err, errNoDatabase) {
		return nil
	} else if err != nil {
		return err
	}
	slices.SortFunc(l.entries, func(a, b checklistEntry) int { return cmp.Compare(a.hash, b.hash) })
	err := j.targets[0].scan(j.Prefixes, func(keys [][]byte) error {
		for _, key := range keys {
			listed := l.checkOff(key)
			if !listed && j.CountOthers {
				j.report.OnlyInTarget++
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot check the copies: %w", err)
	}
	now := time.Now().Unix()
	for _, e := range l.entries {
		mayHaveExpired := int64(e.expires) <= now+1
		if !e.found && !mayHaveExpired {
			j.report.add(l.outcomes[e.outcome], -1)
			j.report.add(evicted, 1)
		}
	}
	return nil
}
