package node_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"
)

// filledKey is a key of the cache "filled". Each is set once, and never deleted.
type filledKey struct {
	key        string
	set, acked time.Duration
	by         *nodeRun
}

// fill sets new keys. Where memory is short, they evict the entries of all stories.
func (t *story) fill() {
	a, most := t.node(), 200
	if t.plan.evicts() {
		most = 2000
	}
	for i := 0; a != nil && i < 8 && len(t.filledKeys()) < most; i++ {
		k := filledKey{key: t.log.Next(), set: t.log.Now(), by: a}
		if t.failed("a Set", a.filled.Set(context.Background(), k.key, strings.Repeat("x", smallValue*3/4))) || t.wasKilled(a) {
			return
		}
		k.acked = t.log.Now()
		t.told.mu.Lock()
		t.told.filled = append(t.told.filled, k)
		t.told.mu.Unlock()
	}
}

// filledKeys returns the keys whose Set has returned nil, the oldest first.
func (s *faultSim) filledKeys() []filledKey {
	s.told.mu.Lock()
	defer s.told.mu.Unlock()
	return slices.Clip(s.told.filled)
}

// list lists the keys of fill.
func (t *story) list() {
	a, before := t.node(), t.filledKeys()
	if a == nil {
		return
	}
	listed, twice := make(map[string]bool), ""
	var err error
	for key, why := range a.filled.Keys(context.Background()) {
		if err = why; listed[key] {
			twice = key
		}
		listed[key] = true
	}
	if t.calm && t.oldMemberAnswers(0, a) {
		t.claim("protocol 5.0 lists no keys", coherence, errors.Is(err, errors.ErrUnsupported), "Keys returns %v", err)
	}
	if t.failed("Keys", err) {
		return
	}
	t.claim("Keys lists no key twice", coherence, twice == "", "it lists %s twice", twice)
	if t.calm && t.plan.evicts() && !t.plan.old {
		t.claimUnlistedAreGone(before, listed)
	}
	if len(before) == 0 || t.plan.evicts() {
		return
	}
	// The newer a key is, the more likely it has seen no loss. The newest that is missing speaks for all.
	k := before[len(before)-1]
	for _, older := range slices.Backward(before) {
		if !listed[older.key] {
			k = older
			break
		}
	}
	t.begun = k.set
	t.claim("Keys lists every key", survival, listed[k.key], "it omits %s", k.key)
}

// claimUnlistedAreGone reads what a listing has omitted, on all nodes. A backup may have what its owner has evicted.
func (t *story) claimUnlistedAreGone(filled []filledKey, listed map[string]bool) {
	var unlisted []string
	for _, k := range slices.Backward(filled) {
		if !listed[k.key] && len(unlisted) < 300 {
			unlisted = append(unlisted, k.key)
		}
	}
	for _, a := range t.withGuests(t.living()) {
		got, err := a.filled.GetMany(context.Background(), unlisted)
		if !t.failed("a GetMany", err) && len(unlisted) > 0 {
			t.claim("no node serves an unlisted key", survival, len(got) == 0, "%s serves %d of them", a.Name(), len(got))
		}
	}
}
