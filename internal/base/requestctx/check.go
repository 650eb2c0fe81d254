package requestctx

import (
	"context"
	"errors"
	"time"
)

var errUnreadable = errors.New("the private fields of package context have changed")

// Check returns an error if Recycled and Keep do not work with this version of Go. They read the private fields of package
// context by reflection.
func Check() error { return check(context.WithValue) }

// probe is a test value for check. It embeds WithLocals, so it counts as an object that a web framework pools.
type probe struct{ WithLocals }

// check builds a chain of each kind of standard context, with one pooled value and one plain value. It returns an error
// unless Keep drops the pooled value and keeps the plain one.
func check(withValue func(parent context.Context, key, value any) context.Context) (err error) {
	defer func() {
		if recover() != nil { // reflect panics at a field of an unexpected kind
			err = errUnreadable
		}
	}()
	type key string
	ctx := withValue(context.Background(), key("pooled"), new(probe))
	ctx = withValue(ctx, key("plain"), true)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	ctx, stopTimer := context.WithTimeout(ctx, time.Hour)
	defer stopTimer()
	kept, _ := Keep(ctx)
	if kept.Value(key("pooled")) != nil || kept.Value(key("plain")) == nil {
		return errUnreadable
	}
	return nil
}
