package typedcache

import (
	"math/rand/v2"
	"reflect"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/requests/calls"
	"github.com/peercache/peercache/internal/node/values/deepcopy"
)

// Callers share a decoded value only if none of them can change it. Any other value is private: each caller gets its own.
// That is a copy of the original if the value is hot and its type has a deepcopy.Plan. Otherwise it is decoded again.

// Share lets all callers share one value, and none of them may change it. Call it before the handle is used.
func (c *Core) Share() {
	c.values.isPrivate = false
	c.plain = c.o.Fresh == 0
}

// original is the cached decoded form of a mutable value, from which each caller gets a deep copy. It is a type of its
// own and not a V, so that it cannot be handed to the application by mistake.
type original struct {
	pointer any // a *V
	plan    *deepcopy.Plan
}

// planCopies returns a plan for deep-copying values, or nil unless such a copy is sure to equal a second decoding.
func (t *valueType) planCopies() *deepcopy.Plan {
	switch {
	case t.json != nil:
		return deepcopy.For(t.typ, t.json.IsForeign)
	case t.allFields != nil:
		return deepcopy.For(t.typ, t.allFields.IsForeign)
	}
	return nil
}

// canCopy reports whether form is a cached decoded value (an *original) of this handle's type, from which a
// caller can get a copy.
func (t *valueType) canCopy(form any) bool {
	kept, ok := form.(*original)
	return ok && t.copies != nil && reflect.TypeOf(kept.pointer) == t.pointer
}

// keepOneIn samples the decodings of mutable values: only one in that many tries to cache its result for copying.
// Caching costs almost as much as a decoding, and is wasted if the value is soon replaced, or if the store has less
// room than its hot values need.
const keepOneIn = 8

// keepOriginal caches a copy of the just decoded, mutable value v if it is hot, so that later hits can
// copy instead of decode.
func (c *Core) keepOriginal(ref cache.Ref, f *calls.Found, v Value) {
	t, store := &c.values, c.parts.Store
	if t.copies == nil || rand.N(keepOneIn) != 0 || !store.IsDecodedOften(ref, f.Version) {
		return
	}
	kept := t.copies.Copy(reflect.ValueOf(t.pointerTo(v)).Elem()) // copied first, because a Weigher may change v
	size, _ := c.weigh(v, len(f.Value))
	if size < 0 {
		return
	}
	// The size is passed as an estimate, so that the store drops the copy when it is no longer hot.
	store.KeepDecoded(ref, f.Version, &original{kept.Interface(), t.copies}, size, false)
}
