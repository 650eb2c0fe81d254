package main

import (
	"context"
	"net/http"
	"time"
)

// bringBack plays what happens in every shop: a request reads a session from the database, the
// user logs out, and the request writes the session into the cache. logout has deleted it.
func (st *story) bringBack(ctx context.Context) {
	st.when = "a late write of a deleted session: "
	gone := st.sessions[len(st.sessions)/2]
	for _, n := range st.nodes {
		r := st.call(ctx, http.StatusConflict, n, http.MethodPut, sessionsPath, gone.doc)
		st.s.line(n.Name, "write it", "refused: it was deleted", r.Took)
	}
	begin := time.Now()
	for _, n := range st.nodes {
		st.miss(ctx, n, gone.path())
	}
	st.s.line("", "read it on all nodes", "not found", time.Since(begin))
}
