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

// original is the decoded form of a private value. It is no V, and unwrapInto turns it into a copy. So the application never has it.
type original struct {
	pointer any // a *V
	plan    *deepcopy.Plan
}

// planCopies returns nil unless a copy of a value is sure to equal a second decoding.
func (t *valueType) planCopies() *deepcopy.Plan {
	switch {
	case t.json != nil:
		return deepcopy.For(t.typ, t.json.IsForeign)
	case t.allFields != nil:
		return deepcopy.For(t.typ, t.allFields.IsForeign)
	}
	return nil
}

// canCopy reports whether form is an original that this handle can use.
func (t *valueType) canCopy(form any) bool {
	kept, ok := form.(*original)
	return ok && t.copies != nil && reflect.TypeOf(kept.pointer) == t.pointer
}

// One decoding in keepOneIn tries to keep an original. Keeping costs almost as much as the decoding, and is in vain if
// the value is soon replaced, or if the store has less room than its hot values need.
const keepOneIn = 8

// keepOriginal keeps a copy of v, which was just decoded, if the value is hot.
func (c *Core) keepOriginal(ref cache.Ref, f *calls.Found, v Value) {
	t, store := &c.values, c.parts.Store
	if t.copies == nil || rand.N(keepOneIn) != 0 || !store.IsDecodedOften(ref, f.Version) {
		return
	}
	kept := t.copies.Copy(reflect.ValueOf(t.pointerTo(v)).Elem()) // first, because a Weigher may change v
	size, _ := c.weigh(v, len(f.Value))
	if size < 0 {
		return
	}
	store.KeepDecoded(ref, f.Version, &original{kept.Interface(), t.copies}, size, false) // as an estimate, so that it goes when its hits end
}
