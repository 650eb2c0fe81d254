package bench

import (
	"context"
	"slices"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/member"
	"github.com/peercache/peercache/bench/internal/product"
)

// publishCases has a rate where the latency is that of idle processes.
var publishCases = []struct {
	kase       string
	publishers int
	rate       float64
}{
	{"1,000 messages a second", 1, 1000},
	{"one publisher", 1, 0},
	{"64 publishers", member.MaxPublishers, 0},
}

// messages measures one process that publishes and another that subscribes. No process is pinned.
func messages(ctx context.Context, r *Run) error {
	fields := make([][]*entrant, len(publishCases))
	for _, p := range []struct {
		name     string
		servers  int
		delaying bool // rueidis waits for further commands, which one publisher does not have
	}{{product.Peercache, 0, false}, {product.RedisRueidis, 1, false}, {product.RedisRueidis, 1, true}, {product.RedisGoRedis, 1, false}} {
		d := r.deployed(ctx, rival(p.name, false), layout{servers: p.servers, clients: 2, callers: member.MaxPublishers, saturated: p.delaying})
		if d == nil {
			continue
		}
		if p.delaying {
			p.name += ", MaxFlushDelay"
		}
		if err := d.subscribe(ctx); err != nil {
			r.Fail(p.name, err)
			continue
		}
		for i, c := range publishCases {
			if r.wantedCase(c.kase) && (!p.delaying || c.publishers > 1) {
				fields[i] = append(fields[i], &entrant{name: p.name, kase: c.kase, run: func(ctx context.Context, t load.Task) (measured, error) {
					if _, err := d.publish(ctx, load.Task{Callers: c.publishers, Rate: c.rate, For: t.Warm}); err != nil {
						return measured{}, err
					}
					return d.publish(ctx, load.Task{Callers: c.publishers, Rate: c.rate, For: t.For})
				}})
			}
		}
	}
	if err := r.contest(ctx, slices.Concat(fields...), []int{1}); err != nil {
		return err
	}
	for i, field := range fields {
		field = slices.DeleteFunc(field, func(e *entrant) bool { return e.gone })
		for _, e := range field {
			row := e.medianRow(1)
			row.Callers = publishCases[i].publishers
			r.Add(row)
		}
	}
	return nil
}

// subscribe makes the first client the publisher, and the second the subscriber.
func (d *deployment) subscribe(ctx context.Context) error {
	if err := ask(ctx, d.clients[0], member.DoPrepare, member.Work{Name: member.Publish, Kind: member.Publish}, nil, openFor); err != nil {
		return err
	}
	return ask(ctx, d.clients[1], member.DoSubscribe, nil, nil, openFor)
}

// publish returns when the subscriber has all messages. The latencies are the subscriber's, and the
// processor time is that of all processes.
func (d *deployment) publish(ctx context.Context, t load.Task) (m measured, err error) {
	before, err := d.usage(ctx)
	if err != nil {
		return m, err
	}
	start := time.Now()
	if err := ask(ctx, d.clients[0], member.DoRun, member.Run{Work: member.Publish, Task: t}, &m.Outcome, t.For+time.Minute); err != nil {
		return m, err
	}
	m.Hist.Buckets = nil // decoding would add to those of the publisher
	if err := ask(ctx, d.clients[1], member.DoHeard, m.Ops, &m.Hist, time.Minute); err != nil {
		return m, err
	}
	m.Took, m.CPU = time.Since(start), 0
	after, err := d.usage(ctx)
	for i := range after {
		m.CPU += after[i].CPU - before[i].CPU
	}
	return m, err
}
