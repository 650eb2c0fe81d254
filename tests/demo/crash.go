package main

import (
	"context"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// crash kills n2 and starts it again. Until the other nodes have noticed, calls for keys of
// n2 may fail. Nothing may be lost.
func (st *story) crash(ctx context.Context) {
	victim := st.nodes[1]
	others := []*fleet.Node{st.nodes[0], st.nodes[2]}
	st.s.line("", "wait for the backups", "every entry has a copy on another node", st.c.AwaitBackups(ctx, st.nodes))
	st.withClients(ctx, others, func(l *fleet.Load) (mayFail int) {
		begin := time.Now()
		st.p.Kill(victim)
		st.nodes = others
		st.c.AwaitReady(ctx, st.nodes)
		st.s.line(victim.Name, "crashes (kill -9)", "the others took over its keys", time.Since(begin))
		fleet.Pause(ctx, st.ttl/2)
		l.Use(others) // waits for all earlier calls; later ones must not fail
		mayFail = l.Results().Failed
		st.join(ctx, victim.Name, "starts again")
		return mayFail
	})
}

// restartAll restarts the nodes one after another, as a rolling update does. The update gives each a data folder.
func (st *story) restartAll(ctx context.Context) {
	st.p.UseFolders(true)
	st.withClients(ctx, st.nodes[1:], func(l *fleet.Load) int {
		for range len(st.nodes) {
			n := st.nodes[0]
			st.nodes = st.nodes[1:]
			st.leave(ctx, n, handedOver)
			st.join(ctx, n.Name, "starts again")
			l.Use(st.nodes[1:]) // without the next one to leave
			fleet.Pause(ctx, st.ttl/2)
		}
		return 0
	})
}
