package bench

import (
	"context"
	"fmt"
	"os/exec"
	"time"

	"github.com/peercache/peercache/bench/internal/links"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// labs are equal, and get each load at the same time. So rounds that leave the processors idle need not take turns.
type labs []*proc.Child

func productIn(s links.Setup) string {
	if s.Redis {
		return product.RedisGoRedis
	}
	return product.Peercache
}

// openLabs returns nil if the case is not wanted, cannot run on this machine, or has failed.
func (r *Run) openLabs(ctx context.Context, kase string, s links.Setup, count int) (all labs) {
	label := productIn(s) + ", " + kase
	if !r.wanted(label) || ctx.Err() != nil {
		return nil
	}
	programs := []string{"ip", "tc"}
	if s.Redis {
		programs = append(programs, "redis-server")
	}
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			r.Note("%s is left out: %s is not in PATH: apt-get install iproute2 redis-server", productIn(s), program)
			return nil
		}
	}
	r.Log("%s", label)
	for i := range count {
		lab, err := r.Group.Start(links.LabRole, proc.Options{Name: fmt.Sprint("lab ", i), OwnNetwork: true})
		if err != nil {
			r.Note("it is left out, because a network of its own is refused: %v", err)
			return nil
		}
		all = append(all, lab)
	}
	err := together(all, func(_ int, lab *proc.Child) error { return ask(ctx, lab, links.DoOpen, s, nil, prepareFor) })
	if err != nil {
		r.Fail(label, err)
		for _, lab := range all {
			lab.Stop()
		}
		return nil
	}
	return all
}

// call returns the outcome of each lab.
func (all labs) call(ctx context.Context, l links.Load) ([]links.Outcome, error) {
	outcomes := make([]links.Outcome, len(all))
	return outcomes, together(all, func(i int, lab *proc.Child) error {
		return ask(ctx, lab, links.DoCall, l, &outcomes[i], l.For+time.Minute)
	})
}

// recordRounds adds the reads and the writes of some rounds to a row.
func (r *Run) recordRounds(row *report.Row, rounds []links.Outcome) {
	for _, o := range rounds {
		row.Rounds++
		r.recordCalls(row, "reads", o.Reads)
		r.recordCalls(row, "writes", o.Writes)
	}
}

func (r *Run) recordCalls(row *report.Row, kind string, c links.Calls) {
	if c.Done+c.Refused+c.Failed == 0 {
		return
	}
	row.Count(kind+"_done", c.Done)
	row.Count(kind+"_refused", c.Refused)
	row.Count(kind+"_failed", c.Failed)
	row.Record(kind+"_longest_ms", millis(c.Longest))
	if c.Done > 0 {
		row.Record(kind+"_mean_ms", millis(c.Took)/float64(c.Done))
	}
	if c.Failed > 0 {
		r.Log("%s: %d %s have failed, such as: %s", productAndCase(*row), c.Failed, kind, c.Failure)
	}
}
