package gorillastore

import (
	"runtime"
	"sync"
	"weak"

	"github.com/gorilla/sessions"

	"github.com/peercache/peercache/internal/usersessions"
)

// bases knows what each session was when its request last read or saved it, as long as that request holds it.
type bases struct {
	all sync.Map // from weak.Pointer[sessions.Session] to usersessions.Base
}

func (b *bases) set(session *sessions.Session, base usersessions.Base) {
	key := weak.Make(session)
	if _, known := b.all.Swap(key, base); !known {
		runtime.AddCleanup(session, b.all.Delete, any(key))
	}
}

// of returns the base of a session, which is zero if there is none.
func (b *bases) of(session *sessions.Session) usersessions.Base {
	found, _ := b.all.Load(weak.Make(session))
	base, _ := found.(usersessions.Base)
	return base
}
