package gorillastore

import (
	"github.com/gorilla/sessions"

	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/usersessions"
)

// notes is what the store knows of a session. It cannot live in the session itself, because handlers read its ID, and
// replace its Values and Options.
type notes struct {
	unread error             // why New could not read a session, and has returned this one in its place
	base   usersessions.Base // what the session was when its request last read or saved it
}

// notesOf returns the notes of a session, which last until it is garbage collected.
func (s *Store) notesOf(session *sessions.Session) *notes {
	id := requestctx.IDOfObject(session)
	if known := s.notes.Of(id); known != nil {
		return known
	}
	return s.notes.Add(id, new(notes))
}
