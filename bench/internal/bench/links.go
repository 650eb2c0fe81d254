package bench

import (
	"context"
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

// slowLinks measures faults that loopback hides.
func slowLinks(ctx context.Context, r *Run) error {
	for _, c := range linksCases() {
		rounds := r.openLabs(ctx, c.name, c.setup, r.Rounds)
		if rounds == nil {
			continue
		}
		outcomes, err := rounds.call(ctx, c.load)
		r.Group.Stop()
		if err != nil {
			r.Fail(c.name, err)
			continue
		}
		row := report.Row{Product: product.Peercache, Case: c.name}
		r.recordRounds(&row, outcomes)
		r.Add(row)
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
		var rows results
		for _, s := range setups {
			rows = append(rows, report.Row{Product: productIn(s), Case: count(float64(size)) + " bytes"})
		}
		for range r.Rounds {
			for i, lab := range opened {
				outcomes, err := lab.call(ctx, load)
				if err != nil {
					r.Fail(productAndCase(rows[i]), err)
					opened[i] = nil
					continue
				}
				r.recordRounds(&rows[i], outcomes)
			}
		}
		r.Add(rows.where(func(row report.Row) bool { return row.Rounds > 0 })...)
	}
	return context.Cause(ctx)
}
