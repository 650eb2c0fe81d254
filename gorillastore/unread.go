package gorillastore

import (
	"fmt"
	"runtime"
	"sync"
	"weak"

	"github.com/gorilla/sessions"
)

// unread knows the sessions that New has returned with an error, as long as a request holds them. A
// session has no field for that mark: handlers read its ID, and replace its Values and Options.
type unread struct {
	why sync.Map // from weak.Pointer[sessions.Session] to error
}

func (u *unread) add(session *sessions.Session, why error) {
	key := weak.Make(session)
	u.why.Store(key, why)
	runtime.AddCleanup(session, u.why.Delete, any(key))
}

func (u *unread) remove(session *sessions.Session) { u.why.Delete(weak.Make(session)) }

// check returns an error if a session only stands in for one that could not be read.
func (u *unread) check(session *sessions.Session) error {
	why, found := u.why.Load(weak.Make(session))
	if !found {
		return nil
	}
	return fmt.Errorf("gorillastore: Get could not read the session, so Save does not replace it: %w", why.(error))
}
