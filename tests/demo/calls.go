package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// call makes a call that must be answered with a status.
func (st *story) call(ctx context.Context, status int, n *fleet.Node, method, path string, body []byte) fleet.Reply {
	r, err := st.c.Want(ctx, status, n, method, path, body)
	st.must(err)
	st.calls++
	return r
}

// put writes a value or a session.
func (st *story) put(ctx context.Context, n *fleet.Node, path string, body []byte) time.Duration {
	return st.call(ctx, http.StatusNoContent, n, http.MethodPut, path, body).Took
}

// get reads a key that must have this value.
func (st *story) get(ctx context.Context, n *fleet.Node, path string, value []byte) fleet.Reply {
	r := st.call(ctx, http.StatusOK, n, http.MethodGet, path, nil)
	if !bytes.Equal(r.Body, value) {
		st.must(fmt.Errorf("%s: GET %s: this is not what was written:\nread  %s\nwrote %s", n.Name, path, r.Body, value))
	}
	return r
}

// find reads a session that must be as it was written.
func (st *story) find(ctx context.Context, n *fleet.Node, s shopSession) fleet.Reply {
	return st.get(ctx, n, s.path(), s.doc)
}

// miss reads a key that must not be found.
func (st *story) miss(ctx context.Context, n *fleet.Node, path string) time.Duration {
	return st.call(ctx, http.StatusNotFound, n, http.MethodGet, path, nil).Took
}

// remove deletes a key or a whole cache.
func (st *story) remove(ctx context.Context, n *fleet.Node, path string) time.Duration {
	return st.call(ctx, http.StatusNoContent, n, http.MethodDelete, path, nil).Took
}
