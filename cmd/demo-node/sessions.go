package main

import (
	"errors"
	"net/http"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/session"
)

func (a *api) putSession(w http.ResponseWriter, r *request) error {
	body, err := r.body(cluster.DefaultMaxValue)
	if err != nil {
		return err
	}
	var s session.CachedSession
	if err := s.UnmarshalJSON(body); err != nil {
		return err
	}
	return done(w, a.sessions.Store(r.Context(), s)) // not Set, which hides failures of the cache
}

func (a *api) getSession(w http.ResponseWriter, r *request) error {
	return answerItem(w, r, "application/json", func() ([]byte, string, error) {
		s, from, err := a.sessions.Lookup(r.Context(), r.args[0])
		if errors.Is(err, session.ErrInvalid) { // the entry is wrong, not the request
			err = session.ErrNotFound
		}
		if err != nil {
			return nil, "", err
		}
		doc, err := s.MarshalJSON()
		return doc, from, err
	})
}

func (a *api) deleteSession(w http.ResponseWriter, r *request) error {
	return done(w, a.sessions.Delete(r.Context(), r.args[0]))
}

func (a *api) clearSessions(w http.ResponseWriter, r *request) error {
	return done(w, a.sessions.Clear(r.Context()))
}
