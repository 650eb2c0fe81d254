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

// Without LoadContext, a loader sees none of its caller's context values, so a query may run without its tenant, for example.
// This file detects when a loader asks for such a value, and warns. It never passes a value on, and reports only key types.

// maxHidden bounds how many types of context keys are logged for one cache, or listed in one error.
const maxHidden = 16

// Hidden logs a warning when a cache's loader asks for a context value that only its caller has, once per type of key.
type Hidden struct {
	log   *slog.Logger
	cache string

	mu     sync.Mutex // guards logged
	logged keyTypes
}

// NewHidden returns the Hidden for a cache that has no Options.LoadContext.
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

// Watch detects the context values that the loaders of one call ask for, and that only the caller's context has.
// A nil Watch does nothing.
type Watch struct {
	hidden *Hidden

	mu     sync.Mutex      // guards what follows, and is held while the caller's values are read
	caller context.Context // nil after End
	lacked keyTypes
}

// Watch returns a Watch for a call with the context caller. It returns nil if h is nil, or caller is context.Background.
func (h *Hidden) Watch(caller context.Context) *Watch {
	if h == nil || caller == context.Background() {
		return nil
	}
	return &Watch{hidden: h, caller: caller}
}

// End stops all reads of the caller's context. Call it before the watched call returns, because a web framework may then
// reuse that context.
func (w *Watch) End() {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.caller = nil
}

// Over wraps a loader's context, so that w sees the lookups that find no value. Values and cancellation are unchanged.
func (w *Watch) Over(ctx context.Context) context.Context {
	if w == nil {
		return ctx
	}
	return &watched{ctx, w}
}

// Explain adds to a loader's error the key types of the caller's context values that the loader asked for in vain.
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

// noteLack records that a loader found no value for key, if the caller's context has one. It then returns the key's type,
// and otherwise "".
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

// isOwnKey reports whether a context key is one that this library looks up itself, as when a loader reads another cache.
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
