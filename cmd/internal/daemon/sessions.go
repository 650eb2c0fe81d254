package daemon

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/session"
)

func (a *api) putSession(w http.ResponseWriter, r *request) error {
	body, err := r.jsonBody(node.Of(a.node).Gate.MaxValue())
	if err != nil {
		return err
	}
	cost, err := sessionCost(body)
	if err == nil {
		err = r.out.take(r.Context(), cost)
	}
	if err != nil {
		return err
	}
	var s session.CachedSession
	if err := s.UnmarshalJSON(body); err != nil {
		return err
	}
	return done(w, a.sessions.Store(r.Context(), s)) // Store reports a refused write, which Set would hide
}

// The memory that decoding a session takes, in bytes: for each byte of its JSON, for each member or
// element, and for each object.
const (
	byteCost    = 8
	valueCost   = 96
	objectCost  = 1024
	mostPerByte = byteCost + (valueCost+objectCost)/len("{},")
)

// sessionCost estimates the bytes of memory that decoding a session takes. It returns an error if that exceeds the budget
// for all HTTP answers together. No real session does, because that takes tens of thousands of objects.
func sessionCost(doc []byte) (int, error) {
	commas, objects := shape(doc)
	cost := byteCost*len(doc) + valueCost*commas + objectCost*objects
	if cost > maxInFlight/2 {
		return 0, tooLarge(fmt.Sprintf("the session is too large, or has too many objects: decoding it takes about %d MiB, which is over the limit of %d MiB", cost>>20, maxInFlight/2>>20))
	}
	return cost, nil
}

func (a *api) getSession(w http.ResponseWriter, r *request) error {
	// Reserve memory before Lookup decodes the session. Its size is known in advance only if this node has a copy.
	room := node.Of(a.node).Gate.MaxValue()
	if held := a.node.Where(session.DefaultName, r.args[0]).Held; held != nil {
		room = max(room, min(held.Bytes*mostPerByte, maxInFlight/2))
	}
	return answerItem(w, r, "application/json", room, func() ([]byte, string, error) {
		s, from, err := a.sessions.Lookup(r.Context(), r.args[0])
		if errors.Is(err, session.ErrInvalid) { // the stored entry is malformed, which is not the request's fault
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
