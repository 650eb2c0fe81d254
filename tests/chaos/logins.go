package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/peercache/peercache/tests/chaos/call"
)

// logins knows the sessions that one session store must hold. Only one goroutine may use it at a
// time.
type logins struct {
	store   call.Store
	rng     *rand.Rand
	changes int
	live    []string         // cookies
	texts   map[string]entry // by cookie, also after the logout
}

func newLogins(store call.Store, rng *rand.Rand) *logins {
	return &logins{store: store, rng: split(rng), texts: make(map[string]entry)}
}

func (l *logins) login() call.Call {
	l.changes++
	return call.Call{Op: call.Set, Store: l.store, Value: call.Value{Text: fmt.Sprint("change ", l.changes)}}
}

// next makes up a login, or a request of a user who is logged in: a change, a logout or a read.
func (l *logins) next() call.Call {
	c := l.login()
	dice := l.rng.IntN(10)
	if dice < 2 || len(l.live) == 0 {
		return c
	}
	c.Key = l.live[l.rng.IntN(len(l.live))]
	switch {
	case dice == 2:
		c.Op = call.Delete
	case dice > 5:
		c.Op = call.Read
	}
	return c
}

func (l *logins) audit() (calls []call.Call) {
	for cookie := range l.texts {
		calls = append(calls, call.Call{Op: call.Read, Store: l.store, Key: cookie})
	}
	return calls
}

func (l *logins) record(c call.Call, r call.Result) error {
	err := l.texts[c.Key].holds(r.Found)
	switch {
	case r.Err != "":
		err = errors.New(r.Err)
	case r.Refused:
		err = fmt.Errorf("%w: it was refused, though nobody has logged out", errLost)
	}
	if err != nil {
		return fmt.Errorf("%s of a session in %s: %w", c.Op, l.store, err)
	}
	if c.Op == call.Read {
		return nil
	}
	l.live = slices.DeleteFunc(l.live, func(cookie string) bool { return cookie == c.Key })
	if c.Op == call.Delete {
		l.texts[c.Key] = entry{}
		return nil
	}
	delete(l.texts, c.Key) // a store may give the same session another cookie
	cookie := cmp.Or(r.Cookie, c.Key)
	l.live, l.texts[cookie] = append(l.live, cookie), entry{value: []byte(c.Value.Text)}
	return nil
}
