package main

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// reboot stops all nodes at once, and starts them again. They have had data folders since restartAll.
func (st *story) reboot(ctx context.Context) {
	st.sessions = slices.Clone(st.sessions)
	for i := range st.sessions { // new logins: the earlier tokens were deleted, and stay so
		s := &st.sessions[i]
		s.doc, s.token = bytes.ReplaceAll(s.doc, []byte(s.token), []byte(s.token+"0")), s.token+"0"
	}
	st.write(ctx)
	gone := st.sessions[1]
	st.s.line(st.nodes[0].Name, "delete one of them", "done", st.remove(ctx, st.nodes[0], gone.path()))
	begin := time.Now()
	st.must(st.p.StopAll(ctx, st.nodes, 0))
	st.s.line("", "all stop at once ("+fleet.StopsBy+")", "the last ones saved the entries", time.Since(begin))
	begin = time.Now()
	nodes, err := st.p.StartAll(ctx, st.nodes)
	st.must(err)
	st.nodes = nodes
	st.c.AwaitReady(ctx, st.nodes)
	st.s.line("", "all start again", "they waited for each other", time.Since(begin))
	st.when = "after a stop of all nodes: "
	for _, n := range st.nodes {
		begin := time.Now()
		for _, s := range st.sessions {
			if s.token == gone.token {
				st.miss(ctx, n, s.path())
			} else {
				st.find(ctx, n, s)
			}
		}
		st.s.line(n.Name, fmt.Sprintf("read %d sessions", len(st.sessions)), "all found but the deleted one", time.Since(begin))
	}
}
