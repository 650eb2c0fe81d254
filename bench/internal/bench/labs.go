package bench

import (
	"context"
	"fmt"
	"os/exec"

	"github.com/peercache/peercache/bench/internal/links"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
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
		return nil
	}
	return all
}

// call returns the sum of the outcomes.
func (all labs) call(ctx context.Context, l links.Load) (sum links.Outcome, _ error) {
	outcomes := make([]links.Outcome, len(all))
	err := together(all, func(i int, lab *proc.Child) error { return ask(ctx, lab, links.DoCall, l, &outcomes[i], prepareFor) })
	for _, o := range outcomes {
		sum.Add(o)
	}
	return sum, err
}

// describeCalls adds the figures of reads or writes, if there were any.
func (r *Run) describeCalls(figures map[string]float64, kase, kind string, c links.Calls) {
	if c.Done+c.Refused+c.Failed == 0 {
		return
	}
	figures[kind+"_done"] = float64(c.Done)
	figures[kind+"_refused"] = float64(c.Refused)
	figures[kind+"_failed"] = float64(c.Failed)
	figures[kind+"_longest_ms"] = millis(c.Longest)
	if c.Done > 0 {
		figures[kind+"_mean_ms"] = millis(c.Took) / float64(c.Done)
	}
	if c.Failed > 0 {
		r.Log("%s: %d %s have failed, such as: %s", kase, c.Failed, kind, c.Failure)
	}
}
