package daemon

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/operations/listing"
	"github.com/peercache/peercache/session"
)

// problem is the answer to a request that failed. Programs can rely on its code. Its
// message is for people.
type problem struct {
	status  int
	Code    string   `json:"code"`
	Message string   `json:"error"`
	Members []string `json:"members,omitempty"` // that have not confirmed a change
	// InDoubt says that the node cannot be sure of a "deleted" or a "not_found".
	InDoubt bool `json:"in_doubt,omitempty"`
}

func (p *problem) Error() string { return p.Message }

func badRequest(message string) *problem {
	return &problem{status: http.StatusBadRequest, Code: "bad_request", Message: message}
}

func tooLarge(message string) *problem {
	return &problem{status: http.StatusRequestEntityTooLarge, Code: "too_large", Message: message}
}

var errNoSuchPath = &problem{
	status: http.StatusNotFound, Code: "no_such_path",
	Message: "there is nothing at this path; a '/' in a key or token is written %2F",
}

// kinds are the answers for errors of the cache. The first that matches counts.
var kinds = []struct {
	err     error
	status  int
	code    string
	message string // empty: that of the error
}{
	{cluster.ErrMaybeDeleted, http.StatusConflict, "deleted", ""},
	{cluster.ErrDeleted, http.StatusConflict, "deleted", "it was deleted a short time ago"},
	{session.ErrInvalid, http.StatusBadRequest, "bad_request", ""},
	{listing.ErrKeyText, http.StatusBadRequest, "bad_request", ""},
	{cluster.ErrTooLarge, http.StatusRequestEntityTooLarge, "too_large", ""},
	{cluster.ErrClosed, http.StatusServiceUnavailable, "closed", ""},
	{cluster.ErrOverloaded, http.StatusServiceUnavailable, "overloaded", ""},
	{context.DeadlineExceeded, http.StatusGatewayTimeout, "timeout", ""},
	{cluster.ErrTooManyCaches, http.StatusServiceUnavailable, "too_many_caches", ""},
	{cluster.ErrUnavailable, http.StatusServiceUnavailable, "unavailable", ""},
	{cluster.ErrNotFound, http.StatusNotFound, "not_found", "it is not in the cache"}, // last: without a quorum it is unavailable too
}

// problemOf returns the answer for an error.
func problemOf(err error) *problem {
	if p, ok := errors.AsType[*problem](err); ok {
		return p
	}
	if partial, ok := errors.AsType[*cluster.PartialError](err); ok {
		return &problem{status: http.StatusServiceUnavailable, Code: "partial", Message: err.Error(), Members: partial.Members}
	}
	for _, k := range kinds {
		if errors.Is(err, k.err) {
			return &problem{status: k.status, Code: k.code, Message: cmp.Or(k.message, err.Error()), InDoubt: k.err == cluster.ErrMaybeDeleted}
		}
	}
	return &problem{status: http.StatusInternalServerError, Code: "internal", Message: err.Error()}
}

// fail answers with an error, and logs it if the node is to blame.
func (a *api) fail(w http.ResponseWriter, r *http.Request, err error) {
	p := problemOf(err)
	if p.status >= http.StatusInternalServerError && r.Context().Err() == nil {
		a.log.Warn(a.program.says("a request failed"), "method", r.Method, "status", p.status, "code", p.Code, "err", p.Message)
	}
	refuse(w, p)
}

func refuse(w http.ResponseWriter, p *problem) {
	if p.status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	answer(w, p.status, p)
}

// answer writes JSON.
func answer(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // to a client that may be gone
}
