package bench

import (
	"context"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/member"
	"github.com/peercache/peercache/bench/internal/proc"
)

// A process with a large heap collects its garbage less often than once in all rounds together, and a
// round that does see a collection pays for the garbage of many. So the rounds of all products are
// charged for the collections that their own garbage causes.

// ageHeaps brings the heaps of the clients to the size that they have in the long run.
func (d *deployment) ageHeaps(ctx context.Context) error {
	return together(d.clients, func(_ int, c *proc.Child) error {
		return ask(ctx, c, member.DoAgeHeap, nil, nil, time.Minute)
	})
}

// chargeCollections measures a collection in each client, and corrects the processor time of each round.
func (e *entrant) chargeCollections(ctx context.Context, callers int) error {
	clients := e.deployment.clients
	for _, c := range clients {
		var one load.Collection
		if err := ask(ctx, c, member.DoCollect, nil, &one, time.Minute); err != nil {
			return err
		}
		e.collection.CPU += one.CPU / time.Duration(len(clients))
		e.collection.Every += one.Every / uint64(len(clients))
	}
	for round := range e.got[callers] {
		m := &e.got[callers][round]
		m.CPU += e.collection.Unpaid(m.Garbage)
	}
	return nil
}

// describeCollections adds the figures by which a reader can judge the correction.
func (e *entrant) describeCollections(to map[string]float64, callers int) {
	all := e.total(callers)
	due := e.collection.Due(all.Garbage)
	to["collections_due"] = due
	to["collections_seen"] = float64(all.Garbage.Collections)
	to["collections_cpu_percent"] = 100 * due * e.collection.CPU.Seconds() / all.CPU.Seconds()
}
