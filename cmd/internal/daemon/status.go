package daemon

import (
	"fmt"
	"net/http"

	"github.com/peercache/peercache/cluster"
)

// show returns a handler that answers with what f returns: with its JSON, or as it answers itself.
func show(f func(*api) any) handler {
	return func(a *api, w http.ResponseWriter, r *request) error {
		v := f(a)
		if h, ok := v.(http.Handler); ok {
			h.ServeHTTP(w, r.Request)
		} else {
			answer(w, http.StatusOK, v)
		}
		return nil
	}
}

func (a *api) ready(w http.ResponseWriter, _ *request) error {
	if err := a.node.Ready(); err != nil {
		answer(w, http.StatusServiceUnavailable, &problem{Code: "not_ready", Message: err.Error()})
		return nil
	}
	answer(w, http.StatusOK, map[string]string{"status": "ready"})
	return nil
}

func (a *api) where(w http.ResponseWriter, r *request) error {
	var args [2]string
	for i, name := range []string{"cache", "key"} {
		value, _, err := parameter(r.URL, name)
		if err != nil {
			return err
		}
		if value == "" {
			return badRequest(name + " is not given: want /v1/where?cache=…&key=…")
		}
		args[i] = value
	}
	if len(args[1]) > cluster.MaxKey {
		return tooLarge(fmt.Sprintf("a key of %d bytes is over the limit of %d", len(args[1]), cluster.MaxKey))
	}
	answer(w, http.StatusOK, a.node.Where(args[0], args[1]))
	return nil
}
