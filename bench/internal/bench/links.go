package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/peercache/peercache/bench/internal/links"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

type linksCase struct {
	name  string
	setup links.Setup
	load  links.Load
}

// linksCases have fixed lengths, because queues need seconds to fill and to drain.
func linksCases() []linksCase {
	const lasts, pause = 10 * time.Second, 900 * time.Millisecond
	return []linksCase{
		{"5 s after a pause", links.Setup{Megabits: 20}, links.Load{
			Schedule: links.Schedule{Rate: 20, For: lasts, CountFrom: links.PauseAt + pause + 5*time.Second},
			Writers:  3, Size: 50_000, Pause: pause,
		}},
		{"a hang with 60 MB", links.Setup{Megabits: 25, Stored: 60e6, Sessions: true}, links.Load{
			Schedule: links.Schedule{Rate: 10, For: lasts},
			Writers:  2, Logins: true, Pause: time.Hour,
		}},
		{"20 MB at once", links.Setup{Megabits: 25, Fence: 2, Sessions: true}, links.Load{
			Schedule: links.Schedule{Burst: 20, For: lasts},
			Writers:  1, Size: 1e6,
		}},
	}
}

// slowLinks measures faults that loopback hides. Counts are sums of all rounds.
func slowLinks(ctx context.Context, r *Run) error {
	for _, c := range linksCases() {
		rounds := r.openLabs(ctx, c.name, c.setup, r.Rounds)
		if rounds == nil {
			continue
		}
		o, err := rounds.call(ctx, c.load)
		if err != nil {
			return err
		}
		r.Group.Stop()
		figures := make(map[string]float64)
		r.describeCalls(figures, c.name, "reads", o.Reads)
		r.describeCalls(figures, c.name, "writes", o.Writes)
		r.Add(report.Row{Product: product.Peercache, Case: c.name, Rounds: r.Rounds, Figures: figures})
		if r.Quick {
			break
		}
	}
	return context.Cause(ctx)
}

// busyApplication measures writes that share their processor with goroutines that never wait. The products take turns.
func busyApplication(ctx context.Context, r *Run) error {
	setups := []links.Setup{{}, {Redis: true}}
	var opened []labs
	for _, s := range setups {
		opened = append(opened, r.openLabs(ctx, "a busy application", s, 1))
	}
	for _, size := range []int{400, 1e6} {
		load := links.Load{Schedule: links.Schedule{InFlight: 1, For: 3 * r.Time}, Writers: 1, Size: size, Busy: 4}
		sums := make([]links.Outcome, len(setups))
		for range r.Rounds {
			for i, lab := range opened {
				o, err := lab.call(ctx, load)
				if err != nil {
					return err
				}
				sums[i].Add(o)
			}
		}
		for i, s := range setups {
			row := report.Row{Product: productIn(s), Case: fmt.Sprint(size, " bytes"), Rounds: r.Rounds, Figures: make(map[string]float64)}
			r.describeCalls(row.Figures, row.Product+", "+row.Case, "writes", sums[i].Writes)
			if opened[i] != nil {
				r.Add(row)
			}
		}
	}
	return context.Cause(ctx)
}
