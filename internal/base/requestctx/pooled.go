package requestctx

import (
	"reflect"
	"slices"
	"strings"
	"sync"
)

// typeName is a type of a module, in any major version.
type typeName struct{ module, name string }

func (n typeName) is(t reflect.Type) bool {
	return t.Name() == n.name && strings.HasPrefix(t.PkgPath(), n.module)
}

var ginContext = typeName{"github.com/gin-gonic/gin", "Context"}

// pooled are the types that a framework uses again for a later request. For Fiber's, see WithLocals. The routers
// net/http, gorilla/mux, httprouter, go-zero, Kratos and GoFrame put nothing pooled into a context.
var pooled = []typeName{
	ginContext,
	{"github.com/valyala/fasthttp", "RequestCtx"},
	{"github.com/go-chi/chi", "Context"},    // chi stores it as a value in every request's context
	{"github.com/labstack/echo", "Context"}, // an interface up to version 4
	{"github.com/labstack/echo", "context"},
	{"github.com/kataras/iris", "Context"},
	{"github.com/beego/beego", "Context"},
	{"github.com/astaxie/beego", "Context"},
	{"github.com/cloudwego/hertz", "RequestContext"},
}

// WithLocals matches Fiber's request context, or an application's own type for it. Its locals last until the request ends.
// In Fiber v3 they are also its context values.
type WithLocals interface {
	Locals(key any, value ...any) any
}

// maxNesting is how many levels of embedded structs holdsPooled follows. A limit is needed, because a type may embed a
// pointer to itself.
const maxNesting = 4

// verdicts remembers the result of holdsPooled for each reflect.Type.
var verdicts sync.Map

// isRecycled reports whether v is a pooled object, or wraps one. It looks only at types, because
// the application may be writing to v.
func isRecycled(v reflect.Value) bool {
	if v.Kind() != reflect.Struct || isStandard(v) {
		return false
	}
	verdict, known := verdicts.Load(v.Type())
	if !known {
		verdict = holdsPooled(v.Type(), maxNesting)
		verdicts.Store(v.Type(), verdict)
	}
	return verdict.(bool)
}

// holdsPooled reports whether t is a type that a web framework pools, or has a field of such a type, also in an embedded
// struct. The context that Fiber v3.8 gives to a net/http handler has such a field.
func holdsPooled(t reflect.Type, depth int) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if isPooled(t) {
		return true
	}
	if t.Kind() != reflect.Struct || depth == 0 {
		return false
	}
	for i := range t.NumField() {
		field, below := t.Field(i), 0
		if field.Anonymous {
			below = depth - 1
		}
		if holdsPooled(field.Type, below) {
			return true
		}
	}
	return false
}

func isPooled(t reflect.Type) bool {
	withLocals := reflect.TypeFor[WithLocals]()
	return slices.ContainsFunc(pooled, func(n typeName) bool { return n.is(t) }) ||
		t.Implements(withLocals) || reflect.PointerTo(t).Implements(withLocals)
}
