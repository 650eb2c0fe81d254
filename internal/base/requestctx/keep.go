package requestctx

import (
	"context"
	"reflect"
)

// Keep returns a context that has the values of ctx, never ends, and may outlive the request. If it has to
// leave values out, whole is false. Call it before the request has ended.
//
// Of the pooled objects of web frameworks, it copies only Gin's context. With fasthttp, the values may point into the
// request's buffer. chi's context has no lock, and the router may be rewriting it while an earlier request still calls Keep.
func Keep(ctx context.Context) (kept context.Context, whole bool) {
	kept, whole = copyOf(ctx)
	if kept == nil {
		return context.Background(), false
	}
	return context.WithoutCancel(kept), whole
}

// copyOf returns a context with the values of ctx, but without the objects that a web framework reuses. It returns nil if
// no value is safe to keep. whole is false if it has dropped any value.
func copyOf(ctx context.Context) (copied context.Context, whole bool) {
	if !Recycled(ctx) {
		return ctx, true
	}
	v := concrete(reflect.ValueOf(ctx))
	if !isStandard(v) {
		copied = copyOfGin(ctx)
		if copied == nil || hasRecycledRequest(copied) {
			return nil, false
		}
		return copied, true
	}
	if !v.CanAddr() {
		addressable := reflect.New(v.Type()).Elem()
		addressable.Set(v)
		v = addressable
	}
	field := parentOf(v)
	for field.Kind() == reflect.Struct {
		field = parentOf(field)
	}
	parent, ok := readField(field).(context.Context)
	if !ok {
		return nil, false
	}
	parent, whole = copyOf(parent)
	if parent == nil || !isValueContext(v) {
		return parent, whole
	}
	key, value := readField(v.FieldByName("key")), readField(v.FieldByName("val"))
	if key == nil { // a later Go may name the field differently
		return nil, false
	}
	if isRecycled(concrete(reflect.ValueOf(value))) {
		value = copyOfGin(value)
		whole = whole && value != nil
	}
	return context.WithValue(parent, key, value), whole
}

// readField returns the value of a field that may be unexported, or nil if there is no such field.
func readField(field reflect.Value) any {
	if !field.IsValid() {
		return nil
	}
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Interface()
}

// sinceGin110 matches the *gin.Context of Gin 1.10 and later. In earlier versions, Copy read the context's keys without
// their lock, so it is unsafe to call.
type sinceGin110 interface{ ShouldBindBodyWithJSON(any) error }

// copyOfGin calls Copy of a *gin.Context, if that is safe. Otherwise it returns nil.
func copyOfGin(c any) context.Context {
	v := reflect.ValueOf(c)
	if _, safe := c.(sinceGin110); !safe || v.Kind() != reflect.Pointer || v.IsNil() || !ginContext.is(v.Type().Elem()) {
		return nil
	}
	method := v.MethodByName("Copy") // with a constant name, the linker still drops other unused methods
	if !method.IsValid() || method.Type().NumIn() != 0 || method.Type().NumOut() != 1 {
		return nil
	}
	copied, _ := method.Call(nil)[0].Interface().(context.Context)
	return copied
}

// hasRecycledRequest reports whether the http.Request of a *gin.Context has a context that a framework reuses. Even a copy
// of Gin's context is unsafe then, because it may look up values there.
func hasRecycledRequest(gin context.Context) bool {
	field := concrete(reflect.ValueOf(gin)).FieldByName("Request")
	request, ok := readField(field).(interface{ Context() context.Context })
	return ok && !field.IsZero() && Recycled(request.Context())
}
