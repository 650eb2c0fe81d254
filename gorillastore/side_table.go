package gorillastore

import (
	"runtime"
	"sync"
	"weak"

	"github.com/gorilla/sessions"
)

// sideTable associates a value with a session until that session is garbage collected. The value cannot live in the
// session itself, because handlers read its ID, and replace its Values and Options.
type sideTable[T any] struct {
	all sync.Map // from weak.Pointer[sessions.Session] to T
}

func (t *sideTable[T]) set(session *sessions.Session, value T) {
	key := weak.Make(session)
	if _, known := t.all.Swap(key, value); !known {
		runtime.AddCleanup(session, t.all.Delete, any(key))
	}
}

// of returns the value of a session, which is zero if there is none.
func (t *sideTable[T]) of(session *sessions.Session) T {
	found, _ := t.all.Load(weak.Make(session))
	value, _ := found.(T)
	return value
}

func (t *sideTable[T]) remove(session *sessions.Session) { t.all.Delete(weak.Make(session)) }
