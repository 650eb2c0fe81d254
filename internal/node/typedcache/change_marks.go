package typedcache

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/internal/backoff"
	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/loading"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/requestctx"
)

// A mark says that the source of a key may change until the mark ends. All caches keep their marks in one cache,
// with one entry for each marked key. Replicas of different versions share it, so this format must not change:
//
//   - The entry's key is the hash of the cache's name and the key, in hexadecimal. A collision only costs queries.
//   - Its value has 16 bytes for each mark: a random ID, and how many nanoseconds before the entry the mark
//     ends. Both are big-endian. So no two clocks are compared.

const (
	markBytes = 16
	maxMarks  = 1024 // of one key
)

var errTooManyMarks = fmt.Errorf("%w: a key has %d marks of changes that run or have failed, which is the limit", failure.ErrOverloaded, maxMarks)

// marks is a handle of the cache of marks.
type marks struct{ *Cache[[]byte] }

func openMarks(p *Parts) (*marks, error) {
	c, err := NewCache(p, registry.MarksCache, Options[[]byte]{NeverEvict: true, WaitForFailover: true})
	if err != nil {
		return nil, fmt.Errorf("cluster: ChangeTimeout needs the cache %q: %w", registry.MarksCache, err)
	}
	return &marks{c}, nil
}

// marksKey returns the key of the entry that has the marks of the key with that hash.
func marksKey(hash uint64) string { return strconv.FormatUint(hash, 16) }

// heldMark is a mark in an entry. Its end is by this node's clock, and late by the time that the answer took.
type heldMark struct {
	id  uint64
	end time.Time
}

// liveMarks returns the marks of an entry that have not ended.
func liveMarks(value []byte, entryEnd time.Time) (live []heldMark) {
	now := time.Now()
	for ; len(value) >= markBytes; value = value[markBytes:] {
		before := time.Duration(binary.BigEndian.Uint64(value[8:]))
		held := heldMark{id: binary.BigEndian.Uint64(value), end: entryEnd.Add(-before)}
		if held.end.After(now) {
			live = append(live, held)
		}
	}
	return live
}

func encodeMarks(list []heldMark, entryEnd time.Time) []byte {
	value := make([]byte, 0, len(list)*markBytes)
	for _, held := range list {
		value = binary.BigEndian.AppendUint64(value, held.id)
		value = binary.BigEndian.AppendUint64(value, uint64(entryEnd.Sub(held.end)))
	}
	return value
}

// read returns an error for each key's hash: nil if it has no mark, loading.ErrMarked, or why that is not known.
// It asks only the owners, because any other read may miss an entry that is there.
func (ms *marks) read(ctx context.Context, hashes ...uint64) []error {
	ns, err := ms.register()
	if err != nil {
		return slices.Repeat([]error{err}, len(hashes))
	}
	ctx, cancel := requestctx.WithTimeout(ctx, ms.parts.RequestTimeout)
	defer cancel()
	got, errs := make([]calls.Found, len(hashes)), make([]error, len(hashes))
	b := ms.parts.Calls.NewBatch(gate.KeysAtATime)
	for i, hash := range hashes {
		key := marksKey(hash)
		b.AddRead(*calls.Reading(ns, ns.Hasher.Hash(key), key, codec.Want{Near: protocol.NoLease}), &got[i], &errs[i])
	}
	b.Run(ctx)
	for i := range got {
		f := &got[i]
		switch {
		case failure.IsMiss(errs[i]) && f.Basis.Taken != 0:
			errs[i] = nil
		case failure.IsMiss(errs[i]): // not by the owner's word
			errs[i] = loading.ErrMarked
		case errs[i] == nil:
			left := f.Expires - ms.parts.Clock.Uptime()
			if len(liveMarks(f.Value, time.Now().Add(left))) > 0 {
				errs[i] = loading.ErrMarked
			}
		}
	}
	return errs
}

// awaitNone waits until the key with that hash has no mark.
func (ms *marks) awaitNone(ctx context.Context, hash uint64) error {
	for pause := backoff.New(gate.FirstRetry, gate.LastRetry); ; {
		err := ms.read(ctx, hash)[0]
		if errors.Is(err, failure.ErrNotFound) { // a miss in doubt, which the caller would take for one of its own key
			return fmt.Errorf("%w: too few members answer to tell whether the key is being changed", failure.ErrUnavailable)
		}
		if !errors.Is(err, loading.ErrMarked) {
			return err
		}
		tasks.Sleep(ctx, pause.Next())
		if err := ms.parts.Gate.Check(ctx); err != nil {
			return err
		}
	}
}

// mark is the mark of one Change, on all its keys.
type mark struct {
	in      *marks
	id      uint64
	entries []string // their keys in the cache of marks
}

func (ms *marks) newMark(ns *registry.Namespace, keys []string) *mark {
	entries := make([]string, len(keys))
	for i, key := range keys {
		entries[i] = marksKey(ns.Hasher.Hash(key))
	}
	slices.Sort(entries)
	return &mark{in: ms, id: rand.Uint64(), entries: slices.Compact(entries)}
}

// add marks the keys. Each mark lasts at least for that time from the start of the call. Another call renews them.
func (m *mark) add(ctx context.Context, lifetime time.Duration) error {
	ctx, cancel := requestctx.WithCancel(ctx)
	defer cancel()
	err := m.editAll(ctx, lifetime)
	if errors.Is(err, failure.ErrFull) {
		return fmt.Errorf("cluster: the marks of changes have filled the cache %q, which has 1/64 of Memory by default: %w", registry.MarksCache, err)
	}
	return err
}

// remove takes the marks away. If that is slow it goes on in the background, and if it fails the marks end by themselves.
func (m *mark) remove(ctx context.Context) {
	p := m.in.parts
	done := make(chan struct{})
	started := p.Tasks.Go(func(ctx context.Context) { // ends with its edits
		defer close(done)
		_ = m.editAll(ctx, 0) // the cache of marks counts it
	})
	if !started {
		return
	}
	timer := p.Gate.Timer(p.RequestTimeout)
	defer p.Gate.StopTimer(timer)
	select {
	case <-done:
	case <-timer.C:
	case <-ctx.Done():
	}
}

// editAll gives the mark a lifetime in all its entries, or with 0 removes it. It stops at the first error.
func (m *mark) editAll(ctx context.Context, lifetime time.Duration) error {
	g, ctx := errgroup.WithContext(ctx) // its goroutines end with their edits
	g.SetLimit(gate.KeysAtATime)
	for _, entry := range m.entries {
		g.Go(func() error {
			if ctx.Err() != nil {
				return m.in.parts.Gate.Ended(ctx)
			}
			ctx, cancel := context.WithTimeout(ctx, 2*m.in.WriteWait()) // the read and the write may each meet a failover
			defer cancel()
			return m.in.Edit(ctx, entry, markEdit{id: m.id, lifetime: lifetime})
		})
	}
	return g.Wait()
}

// markEdit is the Editor of an entry of marks. It also drops the marks that have ended.
type markEdit struct {
	id       uint64
	lifetime time.Duration
}

func (x markEdit) Edit(e *Entry[[]byte]) (write bool, err error) {
	list := liveMarks(e.Value, e.Expires)
	list = slices.DeleteFunc(list, func(held heldMark) bool { return held.id == x.id })
	if x.lifetime == 0 {
		write = len(list)*markBytes != len(e.Value)
		e.Value, e.Found = encodeMarks(list, e.Expires), len(list) > 0
		return write, nil
	}
	if len(list) >= maxMarks {
		return false, errTooManyMarks
	}
	end := time.Now().Add(x.lifetime)
	switch {
	case len(list) == 0:
		e.Expires = end
	case end.After(e.Expires):
		// A new end delays the other marks by a round trip. So it leaves room, and the next edits keep it.
		e.Expires = end.Add(x.lifetime)
	}
	list = append(list, heldMark{id: x.id, end: end})
	e.Value, e.Found = encodeMarks(list, e.Expires), true
	return true, nil
}
