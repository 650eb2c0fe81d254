package requestctx

import (
	"context"
	"reflect"
	"weak"
)

// ID identifies one context. It does not keep that context alive, and no later context has the same ID.
type ID weak.Pointer[byte]

// IDOf returns the ID of a context of the standard library. Other types have none, because they may be pooled.
func IDOf(ctx context.Context) (id ID, ok bool) { return idOf(reflect.ValueOf(ctx)) }

func idOf(v reflect.Value) (id ID, ok bool) {
	for v = concrete(v); isStandard(v); v = concrete(parentOf(v)) {
		if v.CanAddr() { // the result of WithoutCancel is no pointer, so its parent stands for it
			return ID(weak.Make((*byte)(v.Addr().UnsafePointer()))), true
		}
	}
	return ID{}, false
}

// ExtendedBy returns those ancestors of ctx to which a package has added a value, under a key of its own type.
func ExtendedBy(ctx context.Context, pkgPath string) (ancestors []ID) {
	v := concrete(reflect.ValueOf(ctx))
	for depth := 0; v.Kind() == reflect.Struct && depth < maxDepth; depth++ {
		parent := parentOf(v)
		if hasKeyOf(v, pkgPath) {
			if id, ok := idOf(parent); ok {
				ancestors = append(ancestors, id)
			}
		}
		v = concrete(parent)
	}
	return ancestors
}

func hasKeyOf(v reflect.Value, pkgPath string) bool {
	if !isValueContext(v) {
		return false
	}
	key := concrete(v.FieldByName("key"))
	return key.IsValid() && key.Type().PkgPath() == pkgPath
}
