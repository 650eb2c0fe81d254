// Package requestctx keeps background work away from the contexts that web frameworks recycle.
//
// Many frameworks use one object for many requests in turn, and that object is a context or a value of one. So after a call has
// returned, its context may have the values of another user. pooled.go knows such types by their names or methods, and imports none of them.
// Go cannot enumerate the values of a context, so the package reads its private fields to find them.
package requestctx

import (
	"context"
	"reflect"
)

const (
	// ginKey is the key for which a *gin.Context returns itself. That works through any wrapper.
	ginKey = "_gin-gonic/gin/contextkey"
	// maxDepth bounds the walk through a context's ancestors, which would be endless for a type that embeds a pointer to itself.
	maxDepth = 1000
)

// Recycled reports whether ctx is known to read memory that a later request overwrites.
func Recycled(ctx context.Context) bool {
	return wrapsRecycled(reflect.ValueOf(ctx), maxDepth) || ctx.Value(ginKey) != nil || ctx.Value(loanKey{}) != nil
}

// wrapsRecycled reports whether a context or one of its ancestors is, or holds, an object that a web framework reuses. To
// avoid data races, it reads only embedded contexts and the immutable fields of package context.
func wrapsRecycled(v reflect.Value, depth int) bool {
	v = concrete(v)
	if v.Kind() != reflect.Struct || depth == 0 {
		return false
	}
	if isRecycled(v) || isValueContext(v) && isRecycled(concrete(v.FieldByName("val"))) {
		return true
	}
	return wrapsRecycled(parentOf(v), depth-1)
}

// concrete returns what is behind an interface and a pointer. For nil it returns the zero Value.
func concrete(v reflect.Value) reflect.Value {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	return reflect.Indirect(v)
}

// parentOf returns the field of a struct that has its parent context, or the zero Value.
func parentOf(v reflect.Value) reflect.Value {
	if isStandard(v) && v.NumField() > 0 { // in every standard context, the first field leads to the parent
		return v.Field(0)
	}
	contextType := reflect.TypeFor[context.Context]()
	for i := range v.NumField() {
		field := v.Type().Field(i)
		if !field.Anonymous {
			continue
		}
		if field.Type.Implements(contextType) || reflect.PointerTo(field.Type).Implements(contextType) {
			return v.Field(i)
		}
	}
	return reflect.Value{}
}

func isStandard(v reflect.Value) bool { return v.IsValid() && v.Type().PkgPath() == "context" }

func isValueContext(v reflect.Value) bool { return isStandard(v) && v.Type().Name() == "valueCtx" }
