// Package service is one replica of the service in the project's README, on peercache or on Redis. Each request passes
// a rate limiter, loads a session, and shows its user's name from a cache.
package service

import (
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/alexedwards/scs/v2"
)

const (
	userKey = "user"
	// perMinute is the limit of each user.
	perMinute = 100
)

// NameFunc returns the name of a user.
type NameFunc = func(ctx context.Context, id int64) (string, error)

// Replica has the parts of the service in which peercache and Redis differ.
type Replica struct {
	sessions *scs.SessionManager
	limit    func(http.Handler) http.Handler
	// Name reads a user's name through the cache.
	Name NameFunc
}

// Handler returns the service's only page behind its middleware.
func (r *Replica) Handler() http.Handler {
	return r.limit(r.sessions.LoadAndSave(http.HandlerFunc(r.page)))
}

// page shows the user's name. One view in twenty also changes the session.
func (r *Replica) page(w http.ResponseWriter, request *http.Request) {
	ctx := request.Context()
	name, err := r.Name(ctx, r.sessions.GetInt64(ctx, userKey))
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	if rand.IntN(20) == 0 {
		r.sessions.Put(ctx, "cart", rand.Int())
	}
	_, _ = io.WriteString(w, name)
}

// LogIn stores a session for a user.
func (r *Replica) LogIn(token string, id int64) error {
	end := time.Now().Add(r.sessions.Lifetime).UTC()
	data, err := r.sessions.Codec.Encode(end, map[string]any{userKey: id, "role": "customer", "csrf": token, "cart": 0})
	if err != nil {
		return err
	}
	return r.sessions.Store.Commit(token, data, end)
}

// tenantOf stands in for a verified ID: each user has one cookie.
func tenantOf(r *http.Request) string { return r.Header.Get("Cookie") }
