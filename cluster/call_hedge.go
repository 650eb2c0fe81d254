package cluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/members"
	"github.com/peercache/peercache/cluster/internal/peers"
	"github.com/peercache/peercache/cluster/internal/ring"
	"github.com/peercache/peercache/cluster/internal/tasks"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// A read whose owner is slow also goes to the key's backup (Dean and Barroso, The Tail at Scale, 2013). The
// request to the owner stays open, because only a hit counts at a backup.

// hedgeAfter is how long a read waits for an owner that is not known to be slow.
const hedgeAfter = 20 * time.Millisecond

// hedgesAt returns the other member that may answer a read instead of its owner, or nil. Only the owner
// knows an entry's tags, and decides about loads.
func (o *op) hedgesAt(v *members.View) *members.Holder {
	if o.want.Near == protocol.NoLease || o.want.Over != 0 || o.want.Wait {
		return nil
	}
	if h := v.Backup(ring.SlotOf(o.hash)); h != nil && h.Peer != nil {
		return h
	}
	return nil
}

// hedge calls first, which asks an owner. If that takes long or returns false, it calls second in another
// goroutine. When one of them returns true, the other's context ends. Both have returned when hedge does.
// The result says whether second has made up for first.
func hedge(ctx context.Context, owner *peers.Peer, first, second func(context.Context) bool) (won bool) {
	h := &hedging{Context: ctx, second: second}
	if ctx = h; owner.Slow.Load() {
		ctx = h.Slow()
	}
	answered := first(ctx)
	if answered && h.racing == nil {
		return false
	}
	h.Slow()
	defer h.cancel()
	if answered {
		h.cancel()
	}
	limit := time.AfterFunc(lastRetry, h.cancel) // the backup may hang, and there may be a new owner to ask
	defer limit.Stop()
	if won = <-h.result && !answered; won || answered {
		owner.Slow.Store(won)
	}
	return won
}

// hedging is the context of the request to an owner, and a wire.Impatient. Only the caller's goroutine uses it.
// Most owners answer in time, so all that the second request needs is made in Slow.
type hedging struct {
	context.Context
	second func(context.Context) bool

	racing context.Context // of both requests, once the second has begun
	cancel context.CancelFunc
	result chan bool
}

func (h *hedging) Value(key any) any {
	if key == (wire.ImpatientKey{}) {
		return h
	}
	return h.Context.Value(key)
}

func (*hedging) Patience() time.Duration { return hedgeAfter }

// Slow begins the second request, unless that has begun.
func (h *hedging) Slow() context.Context {
	if h.racing == nil {
		h.racing, h.cancel = context.WithCancel(h.Context)
		h.result = make(chan bool, 1)
		go func() { // ends with its request
			won := h.second(h.racing)
			if h.result <- won; won {
				h.cancel()
			}
		}()
	}
	return h.racing
}

// readHedged reads a key at its owner or at its backup, and returns which of them has answered.
func (n *Node) readHedged(ctx context.Context, owner, backup *members.Holder, o *op, a *protocol.Answer, now, deadline time.Duration) (*members.Holder, error) {
	var (
		err   error
		spare *protocol.Answer
	)
	ns, key, hash := o.namespace, o.key, o.hash // the first request may change o
	won := hedge(ctx, owner.Peer, func(ctx context.Context) bool {
		err = n.readThere(ctx, owner.Peer, o, a, now, deadline)
		return err == nil && decides(a)
	}, func(ctx context.Context) bool {
		ns.Counts.Hedged.Add(1)
		spare = new(protocol.Answer)
		err := n.readThere(ctx, backup.Peer, reading(ns, hash, key, codec.Want{}), spare, n.clock.Uptime(), deadline)
		return err == nil && spare.Status == protocol.Found
	})
	if !won {
		return owner, err
	}
	ns.Counts.HedgesWon.Add(1)
	*a = *spare
	return backup, nil
}

// decides reports whether an owner's answer to a read says what became of the key.
func decides(a *protocol.Answer) bool {
	switch a.Status {
	case protocol.NotMine, protocol.NotExecuted, protocol.Unavailable, protocol.Overloaded, protocol.Fenced:
		return false
	}
	return true
}

// askHedged is askOwner, with the help of the backups if the owner is slow.
func (r *manyRead) askHedged(ctx context.Context, owner *members.Holder, part []int) (again []int) {
	v := r.n.members.View()
	if !v.BackupsRead() {
		return r.askOwner(ctx, owner, part)
	}
	var spare *manyRead
	hedge(ctx, owner.Peer, func(ctx context.Context) bool {
		again = r.askOwner(ctx, owner, part)
		return len(again) == 0
	}, func(ctx context.Context) bool {
		spare = r.askBackups(ctx, v, part)
		return !slices.ContainsFunc(part, func(i int) bool { return spare.got[i].Version == 0 })
	})
	return slices.DeleteFunc(again, func(i int) bool {
		if spare.got[i].Version == 0 {
			return false
		}
		r.got[i] = spare.got[i]
		r.namespace.Counts.HedgesWon.Add(1)
		return true
	})
}

// askBackups reads keys at their backups. The hits are in the result, at the same places as in r.
func (r *manyRead) askBackups(ctx context.Context, v *members.View, part []int) *manyRead {
	count := len(r.keys)
	spare := &manyRead{
		n: r.n, namespace: r.namespace, keys: r.keys, hashes: r.hashes,
		got: make([]found, count), errs: make([]error, count), fills: make([]protocol.Fill, count),
	}
	byBackup := make(map[*members.Holder][]int)
	for _, i := range part {
		if h := v.Backup(ring.SlotOf(r.hashes[i])); h != nil && h.Peer != nil {
			byBackup[h] = append(byBackup[h], i)
			r.namespace.Counts.Hedged.Add(1)
		}
	}
	tasks.Each(maps.Keys(byBackup), func(h *members.Holder) { spare.askOwner(ctx, h, byBackup[h]) })
	return spare
}
