package main

import (
	"context"
	_ "embed"
	"io"
	"net/http"
	"time"

	"github.com/peercache/peercache/scsstore"
)

//go:embed ended.js
var endedScript string

// longPoll is how long one request waits for the end of its session. It is below the server's timeouts.
const longPoll = 20 * time.Second

// endings tells open pages that their session has ended, on whichever replica that was.
type endings struct {
	store    *scsstore.Store
	stopping context.Context // ends the requests that wait, which would hold up the server's Shutdown
	stop     context.CancelFunc
}

func newEndings(store *scsstore.Store) *endings {
	e := &endings{store: store}
	e.stopping, e.stop = context.WithCancel(context.Background())
	return e
}

// before adds the routes to h. They stay outside of LoadAndSave, so an open page does not keep a session alive.
func (e *endings) before(h http.Handler, cookie string) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", h)
	mux.HandleFunc("GET /ended.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
		_, _ = io.WriteString(w, endedScript) // fails only if the browser is gone
	})
	mux.HandleFunc("GET /ended", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		// Only nil says that the session has ended. After any error the page asks again.
		if c, err := r.Cookie(cookie); err == nil && e.wait(r.Context(), c.Value) != nil {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		_, _ = io.WriteString(w, "ended")
	})
	return mux
}

func (e *endings) wait(ctx context.Context, token string) error {
	ctx, cancel := context.WithTimeout(ctx, longPoll)
	defer cancel()
	defer context.AfterFunc(e.stopping, cancel)()
	return e.store.WaitEnd(ctx, token)
}
