package main

import (
	"context"
	_ "embed"
	"html/template"
	"log"
	"net/http"
	"time"
)

//go:embed devices.html
var devicesText string

var devicesPage = template.Must(template.New("devices").Parse(devicesText))

// noteDevice keeps in a new session what the list of devices shows.
func (s *shop) noteDevice(r *http.Request) {
	s.sessions.Put(r.Context(), "device", r.UserAgent()[:min(len(r.UserAgent()), 200)])
	s.sessions.Put(r.Context(), "since", time.Now().UTC().Format("2 January 2006, 15:04 MST"))
}

func (s *shop) handleDevices(mux *http.ServeMux) {
	mux.HandleFunc("GET /devices", s.loggedIn(s.devices))
	mux.HandleFunc("POST /devices/end", s.ending(func(r *http.Request, login string) error {
		return s.store.EndSession(r.Context(), login, r.PostFormValue("id"))
	}))
	mux.HandleFunc("POST /devices/end-others", s.ending(func(r *http.Request, login string) error {
		return s.store.EndOtherSessions(r.Context(), login, s.sessions.Token(r.Context()))
	}))
	mux.HandleFunc("POST /devices/end-all", s.ending(func(r *http.Request, login string) error {
		return s.endAll(r.Context(), login)
	}))
}

// loggedIn sends a visitor without a session to the login.
func (s *shop) loggedIn(handle func(w http.ResponseWriter, r *http.Request, login string)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if login := s.sessions.GetString(r.Context(), "login"); login != "" {
			handle(w, r, login)
		} else {
			http.Redirect(w, r, "/", http.StatusSeeOther)
		}
	}
}

// devices shows the user's sessions. Their IDs are no tokens, so they may be in the page.
func (s *shop) devices(w http.ResponseWriter, r *http.Request, login string) {
	list, err := s.store.Sessions(r.Context(), login, s.sessions.Token(r.Context()))
	if err != nil {
		fail(w, err, "Please try again.")
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	if err := devicesPage.Execute(w, list); err != nil {
		log.Print(err)
	}
}

// ending handles a form that ends sessions. Only without an error is it certain that they have ended.
func (s *shop) ending(end func(r *http.Request, login string) error) http.HandlerFunc {
	return s.loggedIn(func(w http.ResponseWriter, r *http.Request, login string) {
		if err := end(r, login); err != nil {
			fail(w, err, "A device may still be logged in. Please go back and try again.")
			return
		}
		http.Redirect(w, r, "/devices", http.StatusSeeOther)
	})
}

// endAll ends the caller's own session last. So after an error the user is still there to try again.
func (s *shop) endAll(ctx context.Context, login string) error {
	if err := s.store.EndOtherSessions(ctx, login, s.sessions.Token(ctx)); err != nil {
		return err
	}
	return s.sessions.Destroy(ctx) // also removes the cookie
}
