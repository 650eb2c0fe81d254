package bench

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/peercache/peercache/bench/internal/hang"
	"github.com/peercache/peercache/bench/internal/latency"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// hangCase is a cluster and the fault of its last replica.
type hangCase struct {
	name    string
	cluster hang.Open
	fault   fault
}

func hangCases() []hangCase {
	var (
		one    = hang.Open{Replicas: 3, Backups: 1}
		two    = hang.Open{Replicas: 3, Backups: 2}
		four   = hang.Open{Replicas: 5, Backups: 4}
		fenced = hang.Open{Replicas: 3, Backups: 1, Fence: 2}

		forGood = throttled(time.Hour, time.Hour)
		// This replica wakes up after it was dropped, and before the NearTTL of its copies is over.
		once  = throttled(4*time.Second, time.Hour)
		often = throttled(300*time.Millisecond, time.Second)
	)
	return []hangCase{
		{"one backup, paused for good", one, forGood},
		{"two backups, paused for good", two, forGood},
		{"five nodes, four backups, paused for good", four, forGood},
		{"the fence, paused for good", fenced, forGood},
		{"one backup, paused for 4 s", one, once},
		{"one backup, a tenth of the time", one, aTenth},
		{"two backups, a tenth of the time", two, aTenth},
		{"one backup, paused 300 ms of each second", one, often},
		{"two backups, paused 300 ms of each second", two, often},
	}
}

// hanging measures what one sick replica costs the others.
func hanging(ctx context.Context, r *Run) error {
	for _, c := range hangCases() {
		if !r.wanted(product.Peercache + ", " + c.name) {
			continue
		}
		rounds, err := r.hangRounds(ctx, c)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			r.Fail(c.name, err)
		}
		if len(rounds) > 0 {
			r.Add(r.hangRow(c.name, rounds))
		}
	}
	return nil
}

// hangRounds gives each round a new cluster. It starts one round ahead, and idles into its usual state meanwhile.
func (r *Run) hangRounds(ctx context.Context, c hangCase) (rounds [][]seen, _ error) {
	c.cluster.For = 10 * r.Time
	groups := make([]proc.Group, r.Rounds)
	defer func() {
		for i := range groups {
			groups[i].Stop()
		}
	}()
	next, err := startReplicas(ctx, &groups[0], c.cluster)
	if err != nil {
		return nil, err
	}
	for round := range r.rounds(1) {
		r.Log("%s, round %d of %d", c.name, round+1, r.Rounds)
		current := next
		if round+1 < r.Rounds {
			if next, err = startReplicas(ctx, &groups[round+1], c.cluster); err != nil {
				return rounds, err
			}
		}
		if err := sleepUntil(ctx, current.usual); err != nil {
			return rounds, err
		}
		time.Sleep(rand.N(time.Second)) // the fault must not always begin at the same point between two probes
		results, err := current.callDuring(ctx, c.fault)
		if err != nil {
			return rounds, err
		}
		rounds = append(rounds, results)
		groups[round].Stop()
	}
	return rounds, nil
}

// hangRow describes the calls of the healthy replicas.
func (r *Run) hangRow(kase string, rounds [][]seen) report.Row {
	row := report.Row{Product: product.Peercache, Case: kase, Rounds: len(rounds)}
	for _, round := range rounds {
		var firstReads, rereads, writes latency.Sparse
		for _, s := range round[:len(round)-1] {
			firstReads = firstReads.Plus(s.Reads.Took)
			rereads = rereads.Plus(s.Rereads.Took)
			writes = writes.Plus(s.Logins.Took).Plus(s.Logouts.Took).Plus(s.Changes.Took)
			row.Count("member_changes", s.MemberChanges)
			row.Count("reads_failed", int(r.countFailed(kase, s.Reads, s.Rereads)))
			row.Count("writes_failed", int(r.countFailed(kase, s.Logins, s.Logouts, s.Changes)))
		}
		row.Count("reads", int(firstReads.Total+rereads.Total))
		row.Count("writes", int(writes.Total))
		row.Count("reads_over_50ms", int(firstReads.Histogram().Over(slow)))
		row.Record("reads_p99_ms", millis(firstReads.Histogram().At(0.99)))
		row.Record("reads_longest_ms", millis(max(firstReads.Longest, rereads.Longest)))
		row.Record("writes_longest_ms", millis(writes.Longest))
	}
	r.addChecks(kase, row.Figures, rounds)
	return row
}
