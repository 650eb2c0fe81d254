package requestctx

import (
	"context"
	"reflect"
)

// Keep returns a context that has the values of ctx, never ends, and may outlive the request. If there is
// none, it returns context.Background and false. Call it before the request has ended.
//
// Of the recycled contexts it copies only Gin's. With fasthttp the values themselves may point into the request's buffer.
func Keep(ctx context.Context) (kept context.Context, ok bool) {
	kept = copyOf(ctx)
	if kept == nil {
		return context.Background(), false
	}
	return context.WithoutCancel(kept), true
}

// copyOf returns a context with the values of ctx and without its recycled parts, or nil.
func copyOf(ctx context.Context) context.Context {
	if !Recycled(ctx) {
		return ctx
	}
	v := concrete(reflect.ValueOf(ctx))
	if !isStandard(v) {
		return copyOfGin(ctx)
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
		return nil
	}
	parent = copyOf(parent)
	if parent == nil || !isValueContext(v) {
		return parent
	}
	key, value := readField(v.FieldByName("key")), readField(v.FieldByName("val"))
	if key == nil { // a later Go may name the field differently
		return nil
	}
	if isRecycled(concrete(reflect.ValueOf(value))) {
		value = copyOfGin(value)
		if value == nil {
			return nil
		}
	}
	return context.WithValue(parent, key, value)
}

// readField returns the value of a field that may be unexported, or nil if there is no such field.
func readField(field reflect.Value) any {
	if !field.IsValid() {
		return nil
	}
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Interface()
}

// copyOfGin calls Copy of a *gin.Context. For anything else it returns nil.
func copyOfGin(c any) context.Context {
	v := reflect.ValueOf(c)
	if !isGin(concrete(v)) {
		return nil
	}
	method := v.MethodByName("Copy") // with a constant name, the linker still drops other unused methods
	if !method.IsValid() || method.Type().NumIn() != 0 || method.Type().NumOut() != 1 {
		return nil
	}
	copied, _ := method.Call(nil)[0].Interface().(context.Context)
	return copied
}
