package typedcache

import (
	"context"
	"errors"
	"reflect"
	"strings"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/allfields"
	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/jsonvalue"
	"github.com/peercache/peercache/internal/node/loading"
)

// mismatched is the decoded form of a value that was written for another version of V. It is no V,
// so a hit does not return it unchecked.
type mismatched[V any] struct{ value V }

var errMismatch = errors.New("cluster: the value was written for another version of its type")

// value returns the value that was found, or an error if a caller with the loader l cannot use it.
func (c *Cache[V]) value(hash uint64, key string, l *loading.Loader, f *calls.Found) (v V, err error) {
	if c.raw {
		v = rawValue[V](f.Value)
	} else if v, err = c.decoded(hash, key, l, f); err != nil {
		return v, err
	}
	if c.o.Clone != nil {
		v = c.o.Clone(v)
	}
	return v, nil
}

// decoded decodes a value. If this node has its bytes in memory, it may keep the decoded form too.
func (c *Cache[V]) decoded(hash uint64, key string, l *loading.Loader, f *calls.Found) (none V, err error) {
	ns := c.known() // the read may have brought this node's first entry of the cache
	if f.Decoded == nil {
		f.Decoded = c.decodedByOthers(hash, ns.Number, key, f)
	}
	form := f.Decoded
	if v, ok := form.(V); ok {
		return v, nil
	}
	_, isMismatched := form.(mismatched[V])
	_, isIncomplete := form.(incomplete[V])
	if !isMismatched && !isIncomplete {
		v, misfit, err := c.decode(f.Value)
		if l != nil && errors.Is(err, allfields.ErrNotLearned) { // as after each start; the load teaches the type
			return none, err
		}
		if err != nil {
			ns.Counts.Undecodable.Add(1)
			c.told.Do(func() {
				c.parts.Log.Warn("cluster: a value cannot be decoded, and counts as a miss; further ones are only counted", "cache", c.Name(), "type", reflect.TypeFor[V]().String(), "err", err)
			})
			return none, err
		}
		c.keep(cache.Ref{Hash: hash, Cache: ns.Number, Key: key}, f, v, misfit)
		if misfit == nil {
			c.share(f, v)
			return v, nil
		}
		form = misfit
	}
	if lacks, ok := form.(incomplete[V]); ok {
		ns.Counts.Incomplete.Add(1)
		f.IncompleteFrom = lacks.origin
		return lacks.value, nil
	}
	ns.Counts.Mismatched.Add(1)
	if l != nil || c.o.MissOnMismatch {
		return none, errMismatch
	}
	return form.(mismatched[V]).value, nil
}

// countUnusable counts a hit whose value the call cannot return as it is.
func (c *Cache[V]) countUnusable(f *calls.Found) {
	if f.Source != calls.SourceLoaded { // that has counted as a miss
		c.known().Counts.HitsUnusable.Add(1)
	}
}

// decodedByOthers returns the decoded form that this node has of these bytes, or nil. So readers
// that have waited for the same value share the decoding of the first.
func (c *Cache[V]) decodedByOthers(hash uint64, number uint32, key string, f *calls.Found) any {
	value := f.Value
	if decoded, ok := f.SharedDecoded(); ok {
		return decoded
	}
	if decoded := c.parts.Store.Decoded(cache.Owned, hash, number, key, value); decoded != nil {
		return decoded
	}
	return c.parts.Store.Decoded(cache.Near, hash, number, key, value)
}

// share leaves v to the other readers of the same answer, which may have brought no near copy.
func (c *Cache[V]) share(f *calls.Found, v V) {
	if !f.IsShared() || c.o.Weigher != nil && c.o.Weigher(v) < 0 {
		return
	}
	f.ShareDecoded(v)
}

// keep puts the decoded form of the value v beside its bytes, and charges the memory that it takes.
// Free memory is only for values whose size is measured, because estimates could overfill the heap.
func (c *Cache[V]) keep(ref cache.Ref, f *calls.Found, v V, misfit any) {
	store := c.parts.Store
	hasRoom := store.HasRoomForDecoded(ref, f.Version)
	if !hasRoom && !store.WantsDecoded(ref, f.Version) {
		return
	}
	size, measured := c.weigh(v, len(f.Value))
	if size < 0 || hasRoom && !measured && !store.WantsDecoded(ref, f.Version) {
		return
	}
	form := misfit
	if form == nil {
		form = v
	}
	if measured {
		store.KeepMeasured(ref, f.Version, form, size)
	} else {
		store.KeepDecoded(ref, f.Version, form, size)
	}
}

// weigh returns the memory that a value takes, which was just decoded from that many bytes. It also
// reports whether that is measured, and no estimate.
func (c *Cache[V]) weigh(v V, encoded int) (size int64, measured bool) {
	if c.o.Weigher != nil {
		return c.o.Weigher(v), true
	}
	if j, ok := c.codec.(jsonCodec[V]); ok && j.known != nil {
		return j.known.Size(&v, encoded)
	}
	if all, ok := c.codec.(allFields[V]); ok {
		size, measured = all.coder.Size(reflect.ValueOf(&v))
	}
	if !measured {
		size = max(size, jsonvalue.Estimate(reflect.TypeFor[V](), encoded))
	}
	return size, measured
}

// decode also returns v as a mismatched or an incomplete value, if it is one. It logs the first mismatch of JSON.
func (c *Cache[V]) decode(b []byte) (v V, misfit any, err error) {
	if all, ok := c.codec.(allFields[V]); ok {
		v, missing, err := all.read(b)
		if missing != "" {
			misfit = mismatched[V]{v} // an incomplete value would be served while its load fails
		}
		return v, misfit, err
	}
	j, ok := c.codec.(jsonCodec[V])
	if !ok || j.known == nil {
		v, err = c.codec.Decode(b)
		return v, nil, err
	}
	v, fit, err := j.read(b)
	switch {
	case fit.Renamed != "":
		misfit = mismatched[V]{v}
		j.told.Do(func() {
			c.parts.Log.Warn("cluster: a value was written for another version of its type: it lacks a field and has an unknown one. "+
				"With a loader or Options.MissOnMismatch it is a miss, and otherwise the field reads as zero; further ones are only counted",
				"cache", c.Name(), "type", reflect.TypeFor[V]().String(), "field", fit.Renamed)
		})
	case fit.Incomplete:
		misfit = incomplete[V]{v, jsonvalue.OriginOf(b)}
	}
	return v, misfit, err
}

// reloaded returns the result of a load that replaces an unusable value. A replica of another
// version may have been first again. Then the caller's loader runs without a turn, and its result
// is not stored. So two versions do not keep each other loading within one call.
func (c *Cache[V]) reloaded(ctx context.Context, hash uint64, key string, l *loading.Loader, f *calls.Found, err error) (none V, _ error) {
	if err != nil {
		return none, err
	}
	if v, err := c.value(hash, key, l, f); err == nil {
		return v, nil
	}
	*f, err = c.parts.Loads.LoadUnstored(ctx, calls.Reading(c.namespace(), hash, strings.Clone(key), codec.Want{Load: true}), l)
	if err != nil {
		return none, err
	}
	return c.value(hash, key, l, f)
}

// reloadMany replaces the unusable values of a GetMany, and adds the new ones to values. The keys
// whose turn it gets at once share one run of Options.LoadMany.
func (c *Cache[V]) reloadMany(ctx context.Context, r *calls.ManyRead, unusable []int, values map[string]V) {
	c.parts.Loads.Reload(ctx, r, unusable, c.loader)
	for _, i := range unusable { // the Codec and Clone run in the caller's goroutine
		v, err := c.reloaded(ctx, r.Hashes[i], r.Keys[i], c.loader, &r.Got[i], r.Errs[i])
		if r.Errs[i] = err; err == nil {
			values[r.Keys[i]] = v
		}
	}
}
