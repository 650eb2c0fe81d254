package requestctx

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// Without LoadContext, a loader sees none of its caller's context values. A query then runs without its tenant, for
// example. This file notices that, and says why. It never passes a value on, and names only the types of keys.

// maxHidden bounds how many types of keys a cache logs, and an error names.
const maxHidden = 16

// Hidden logs the context values that the loaders of one cache lack.
type Hidden struct {
	log   *slog.Logger
	cache string

	mu     sync.Mutex // guards logged
	logged keyTypes
}

// NewHidden returns that of a cache without LoadContext.
func NewHidden(log *slog.Logger, cache string) *Hidden { return &Hidden{log: log, cache: cache} }

func (h *Hidden) logOnce(keyType string) {
	h.mu.Lock()
	isNew := h.logged.add(keyType)
	h.mu.Unlock()
	if isNew {
		h.log.Warn("cluster: a loader has asked for a context value that only its caller has. If it needs that, copy it in Options.LoadContext",
			"cache", h.cache, "key_type", keyType)
	}
}

type keyTypes []string

func (list *keyTypes) add(keyType string) (isNew bool) {
	if len(*list) == maxHidden || slices.Contains(*list, keyType) {
		return false
	}
	*list = append(*list, keyType)
	return true
}

// Watch compares what the loaders of one call ask for with that call's context. A nil Watch does nothing.
type Watch struct {
	hidden *Hidden

	mu     sync.Mutex      // guards what follows, and is held while the caller's values are read
	caller context.Context // nil after End
	lacked keyTypes
}

// Watch begins to watch the loaders of a call. h may be nil.
func (h *Hidden) Watch(caller context.Context) *Watch {
	if h == nil || caller == context.Background() {
		return nil
	}
	return &Watch{hidden: h, caller: caller}
}

// End must precede the return of the call, because a router may use its context again.
func (w *Watch) End() {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.caller = nil
}

// Over returns the context of a loader, with the same values and the same end.
func (w *Watch) Over(ctx context.Context) context.Context {
	if w == nil {
		return ctx
	}
	return &watched{ctx, w}
}

// Explain adds to the error of a loader which values it has lacked.
func (w *Watch) Explain(err error) error {
	if w == nil || err == nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.lacked) == 0 {
		return err
	}
	return fmt.Errorf("%w (without Options.LoadContext, the loader has lacked its caller's context values with keys of type %s)", err, strings.Join(w.lacked, ", "))
}

// noteLack returns the type of a key for which the caller has a value, or else "".
func (w *Watch) noteLack(key any) (keyType string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.caller == nil || w.caller.Value(key) == nil || isOwnKey(key) {
		return ""
	}
	keyType = fmt.Sprintf("%T", key)
	w.lacked.add(keyType)
	return keyType
}

// isOwnKey reports whether it is the library that asks, as in a nested read.
func isOwnKey(key any) bool {
	internal := strings.TrimSuffix(reflect.TypeFor[loanKey]().PkgPath(), "base/requestctx")
	return key == nil || key == ginKey || strings.HasPrefix(reflect.TypeOf(key).PkgPath(), internal)
}

type watched struct {
	context.Context
	watch *Watch
}

func (c *watched) Value(key any) any {
	if v := c.Context.Value(key); v != nil {
		return v
	}
	if keyType := c.watch.noteLack(key); keyType != "" {
		c.watch.hidden.logOnce(keyType)
	}
	return nil
}
