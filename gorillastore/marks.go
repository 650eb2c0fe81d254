package gorillastore

import (
	"runtime"
	"sync"
	"weak"

	"github.com/gorilla/sessions"
)

// marks knows something about each session, as long as a request holds it. A session has no field
// for that: handlers read its ID, and replace its Values and Options.
type marks[T any] struct {
	all sync.Map // from weak.Pointer[sessions.Session] to T
}

func (m *marks[T]) set(session *sessions.Session, mark T) {
	key := weak.Make(session)
	if _, known := m.all.Swap(key, mark); !known {
		runtime.AddCleanup(session, m.all.Delete, any(key))
	}
}

// of returns the mark of a session, which is zero if there is none.
func (m *marks[T]) of(session *sessions.Session) T {
	found, _ := m.all.Load(weak.Make(session))
	mark, _ := found.(T)
	return mark
}

func (m *marks[T]) remove(session *sessions.Session) { m.all.Delete(weak.Make(session)) }
