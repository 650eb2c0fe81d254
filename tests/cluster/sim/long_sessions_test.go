package sim

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// longSessions last for so long that a partition can cut off all their copies. Their users log out even after a miss.
type longSessions struct {
	stores *apps[[]*sessionStore]

	mu          sync.Mutex // guards what follows
	open, ended []login
}

type login struct {
	kind        int
	user, token string
	begun       time.Duration
	everywhere  bool // EndSessions ends it
}

const (
	mostOpen = 40  // for the callers
	stepKeys = 200 // how many sessions or locks a step has
)

func (x *longSessions) add(list *[]login, l login) {
	x.mu.Lock()
	defer x.mu.Unlock()
	*list = append(*list, l)
}

// takeOldest takes a session out of the open ones, if there are that many.
func (x *longSessions) takeOldest(least int) (l login, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.open) < least {
		return l, false
	}
	l, x.open = x.open[0], x.open[1:]
	return l, true
}

// browse views a page. A user who seems to be logged out always logs out.
func (x *longSessions) browse(s *story) {
	p := s.pick()
	l, ok := x.takeOldest(mostOpen)
	if !ok {
		s.failed("a login", x.logIn(s, p))
		return
	}
	found, err := x.stores.on(p)[l.kind].load(l.token)
	if s.failed("a request", err) || found != nil && !s.oneIn(8) {
		x.add(&x.open, l)
		return
	}
	l.everywhere = s.oneIn(2)
	s.failed("a logout", x.logOut(s, p, l))
}

func (x *longSessions) logIn(s *story, p *process) error {
	stores := x.stores.on(p)
	kind, user := s.r.IntN(len(stores)), "user"+s.log.Next()
	token, err := stores[kind].login(user)
	if err == nil {
		x.add(&x.open, login{kind: kind, user: user, token: token, begun: s.begun})
	}
	return err
}

func (x *longSessions) logOut(s *story, p *process, l login) error {
	store := x.stores.on(p)[l.kind]
	var err error
	if l.everywhere {
		err = store.endAll(context.Background(), l.user)
	} else {
		err = store.logout(l.token)
	}
	if err == nil && s.stateOf(p) != killed {
		x.add(&x.ended, l)
		s.readBack(s.witnesses(), func(s *story, p *process) { x.claimEnded(s, p, l) })
	}
	return err
}

// claimEnded needs no entry to be kept, because no request saves the session again.
func (x *longSessions) claimEnded(s *story, p *process, l login) {
	found, err := x.stores.on(p)[l.kind].load(l.token)
	needs := current
	if l.everywhere { // see "When a session survives" in docs/guarantees.md
		needs |= unevicted | upgraded
	}
	if !s.failed("a request", err) {
		s.since(l.begun, p).claim(loggedOut, needs, found == nil, "the long session %+v is served", l)
	}
}

func (x *longSessions) check(s *story) {
	x.mu.Lock()
	ended := slices.Clip(x.ended)
	x.mu.Unlock()
	for _, l := range ended {
		s := s.since(s.now())
		x.claimEnded(s, s.pick(), l)
	}
}

// forStepKeys makes each call on one of a step's processes.
func (w *world) forStepKeys(s step, call func(s *story, p *process, i int) error) error {
	list := w.servingIn(s)
	if len(list) == 0 {
		return errNobodyServes
	}
	return w.inParallel(stepKeys, func(s *story, i int) error { return call(s, oneOf(s.r, list...), i) })
}

func (w *world) logInUsers(s step) error {
	x := &workOf[*sessions](w).long
	return w.forStepKeys(s, func(s *story, p *process, _ int) error { return x.logIn(s, p) })
}

func (w *world) logOutUsers(s step) error {
	x := &workOf[*sessions](w).long
	return w.forStepKeys(s, func(s *story, p *process, _ int) error {
		l, ok := x.takeOldest(1)
		if !ok {
			return errors.New("too few users are logged in")
		}
		return x.logOut(s, p, l)
	})
}
