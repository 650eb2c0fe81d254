package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"

	"github.com/peercache/peercache/pubsub"
)

//go:embed live.js
var liveScript string

func channelOf(login string) string { return "user." + login }

// announce tells the user's open pages of a change, on whichever replicas they are.
func (s *shop) announce(login string) {
	if _, err := s.bus.Publish(context.Background(), channelOf(login), ""); err != nil {
		log.Print(err) // the change is saved, and the pages show it when they connect again
	}
}

// withLive adds the routes of open pages to h. Like those of endings, they keep no session alive.
func (s *shop) withLive(h http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", h)
	mux.HandleFunc("GET /live", s.live)
	mux.HandleFunc("GET /live.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
		_, _ = io.WriteString(w, liveScript) // fails only if the browser is gone
	})
	return mux
}

// live sends the user as a server-sent event, at once and after each change. When it ends, the browser asks again.
func (s *shop) live(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), longPoll)
	defer cancel()
	defer context.AfterFunc(s.endings.stopping, cancel)()
	w.Header().Set("Content-Type", "text/event-stream")
	login := s.loginOf(r)
	if login == "" {
		return
	}
	sub, err := s.bus.Subscribe(ctx, channelOf(login)) // before the first read, so that no change falls in between
	if err != nil || !s.sendUser(w, r, login) {
		return
	}
	for _, err := range sub.Messages() {
		// A message and a gap mean the same here: the user may have changed.
		if err != nil && !errors.Is(err, pubsub.ErrGap) || !s.sendUser(w, r, login) {
			return
		}
	}
}

// sendUser reports whether it has sent the user. After a logout it sends nothing.
func (s *shop) sendUser(w http.ResponseWriter, r *http.Request, login string) bool {
	u, err := s.users.Get(r.Context(), login)
	if err != nil || s.loginOf(r) != login {
		return false
	}
	text, _ := json.Marshal(u) // strings always work
	_, err = fmt.Fprintf(w, "data: %s\n\n", text)
	return err == nil && http.NewResponseController(w).Flush() == nil
}

// loginOf reads a request's session anew. It returns "" if there is none.
func (s *shop) loginOf(r *http.Request) string {
	c, err := r.Cookie(s.sessions.Cookie.Name)
	if err != nil {
		return ""
	}
	ctx, err := s.sessions.Load(r.Context(), c.Value)
	if err != nil {
		return ""
	}
	return s.sessions.GetString(ctx, "login")
}
