package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

const (
	callRate = 4000 // calls a second of the clients

	// handedOver is printed for a node that stops while others stay.
	handedOver = "handed its entries to the others first"
)

// withClients calls play while clients call some of the nodes. Afterwards it reads every
// key on every node. All answers must be right. Only as many calls may fail as play
// returns.
func (st *story) withClients(ctx context.Context, called []*fleet.Node, play func(l *fleet.Load) (mayFail int)) {
	l := fleet.NewLoad(st.c, st.keys)
	l.Use(called)
	rng := rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	begin := time.Now()
	l.Fill(ctx, rng)
	st.must(judge(l.Results(), 0))
	st.s.line("", fmt.Sprintf("write %s keys", number(st.keys)), "stored", time.Since(begin))
	written := l.Results().Calls
	begin = time.Now()
	l.Start(ctx, rng, callRate)
	defer l.Stop()
	fleet.Pause(ctx, st.ttl/2)
	mayFail := play(l)
	fleet.Pause(ctx, st.ttl/2)
	l.Stop()
	r := l.Results()
	st.must(judge(r, mayFail))
	answer := "all answers right"
	if r.Failed > 0 {
		answer = fmt.Sprintf("%d failed in the crash, the rest right", r.Failed)
	}
	st.s.line("", fmt.Sprintf("%s calls in the meantime", number(r.Calls-written)), answer, time.Since(begin))
	for _, n := range st.nodes {
		begin := time.Now()
		found := l.Check(ctx, n)
		st.must(judge(l.Results(), mayFail))
		st.s.line(n.Name, fmt.Sprintf("read all %s keys", number(st.keys)),
			fmt.Sprintf("%s found, %s were deleted", number(found), number(st.keys-found)), time.Since(begin))
	}
	st.calls += l.Results().Calls - r.Failed
}

// judge returns an error if an answer was wrong, or if more calls failed than may fail.
func judge(r fleet.Results, mayFail int) error {
	switch {
	case r.Lost+r.Wrong > 0:
		return fmt.Errorf("%d entries were lost and %d answers were wrong: %s", r.Lost, r.Wrong, r.Notes[0])
	case r.Failed > mayFail:
		return fmt.Errorf("%d calls failed: %s", r.Failed, r.Causes[0])
	}
	return nil
}

// joinAndLeave lets n4 join and n3 leave.
func (st *story) joinAndLeave(ctx context.Context) {
	staying, leaving := st.nodes[:2:2], st.nodes[2]
	st.withClients(ctx, staying, func(l *fleet.Load) int {
		staying = append(staying, st.join(ctx, "n4", "joins"))
		l.Use(staying)
		st.leave(ctx, leaving, handedOver)
		st.nodes = staying
		st.c.AwaitReady(ctx, st.nodes)
		return 0
	})
}

// join starts a node, waits until all nodes see it, and prints that.
func (st *story) join(ctx context.Context, name, did string) *fleet.Node {
	begin := time.Now()
	n, err := st.p.Start(ctx, name, st.nodes)
	st.must(err)
	st.nodes = append(slices.Clip(st.nodes), n)
	st.c.AwaitReady(ctx, st.nodes)
	s, err := st.c.Slots(ctx, n)
	st.must(err)
	st.s.line(n.Name, did, fmt.Sprintf("now owns %d%% of the keys", 100*s.Active/s.All), time.Since(begin))
	return n
}
