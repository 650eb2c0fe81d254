package requestctx_test

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/node/requests/failure"
)

func TestWatchNamesOnlyTheKeysOfOthers(t *testing.T) {
	caller := failure.WithRetries(context.WithValue(t.Context(), http.LocalAddrContextKey, "a"))
	watch := requestctx.NewHidden(slog.New(slog.DiscardHandler), "users").Watch(caller)
	defer watch.End()
	loader := watch.Over(context.Background())
	failure.HasRetries(loader) // as a nested call of the library does
	if err := watch.Explain(io.EOF); err != io.EOF {
		t.Errorf("a key of the library is named: %v", err)
	}
	loader.Value(http.LocalAddrContextKey)
	if err := watch.Explain(io.EOF); !strings.Contains(err.Error(), "*http.contextKey") {
		t.Errorf("the application's key is not named: %v", err)
	}
}
