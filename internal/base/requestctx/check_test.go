package requestctx

import (
	"context"
	"testing"
)

func TestCheckAcceptsThisGo(t *testing.T) {
	if err := Check(); err != nil {
		t.Error(err)
	}
}

// closureContext keeps its values where reflection does not find them.
type closureContext struct {
	context.Context
	lookUp func(key any) any
}

func (c closureContext) Value(key any) any { return c.lookUp(key) }

func TestCheckNoticesOtherLayouts(t *testing.T) {
	for name, disguise := range map[string]func(context.Context) context.Context{
		"a pooled value is not found": func(ctx context.Context) context.Context { return closureContext{t.Context(), ctx.Value} },
		"a plain value is not copied": func(ctx context.Context) context.Context { return struct{ context.Context }{ctx} },
		"reading panics":              func(context.Context) context.Context { return closureContext{Context: t.Context()} },
	} {
		err := check(func(parent context.Context, key, value any) context.Context {
			return disguise(context.WithValue(parent, key, value))
		})
		if err == nil {
			t.Errorf("%s, and the check passes", name)
		}
	}
}
