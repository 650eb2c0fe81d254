package cluster

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/members"
	"github.com/peercache/peercache/cluster/internal/registry"
	"github.com/peercache/peercache/cluster/internal/ring"
	"github.com/peercache/peercache/internal/protocol"
)

// keysAtATime is how many keys of one call are worked on at the same time, where each needs a
// request or a function of the application.
const keysAtATime = 64

// each calls f for the indexes of a list, for some of them at the same time.
func each(count int, f func(i int)) {
	var g errgroup.Group // ends with the calls of f, which have a deadline
	g.SetLimit(keysAtATime)
	for i := range count {
		g.Go(func() error {
			f(i)
			return nil
		})
	}
	_ = g.Wait()
}

// manyRead is a GetMany on this node. hashes, got, errs and fills are beside keys.
type manyRead struct {
	n         *Node
	namespace *registry.Namespace
	want      codec.Want
	keys      []string
	hashes    []uint64
	got       []found
	errs      []error
	fills     []protocol.Fill
}

// keptKeys is for how many keys a manyRead may have room and be used again.
const keptKeys = 1024

// newManyRead returns a manyRead whose lists are zero. They take more memory than small values do, so
// they are used again.
func (n *Node) newManyRead(ns *registry.Namespace, keys []string, want codec.Want) *manyRead {
	r, ok := n.many.Get().(*manyRead)
	if !ok {
		r = new(manyRead)
	}
	*r = manyRead{
		n: n, namespace: ns, want: want, keys: keys,
		hashes: zeros(r.hashes, len(keys)), got: zeros(r.got, len(keys)), errs: zeros(r.errs, len(keys)), fills: zeros(r.fills, len(keys)),
	}
	return r
}

// zeros returns count zero elements. All of spare's capacity is zero.
func zeros[T any](spare []T, count int) []T { return slices.Grow(spare[:0], count)[:count] }

// release ends the use of r and its lists.
func (r *manyRead) release() {
	if len(r.keys) > keptKeys {
		return
	}
	clear(r.hashes)
	clear(r.got)
	clear(r.errs)
	clear(r.fills)
	r.keys = nil
	r.n.many.Put(r)
}

// readMany gets several keys. It finds some in this node's memory. For the others it
// sends one request to each owner, and a request of its own for each key that is still
// missing then.
//
// With a loader, the owners say at once which keys this node is to load. It loads them before
// it waits for others, so two calls never wait for each other.
func (n *Node) readMany(ctx context.Context, ns *registry.Namespace, keys []string, l *loader) *manyRead {
	r := n.newManyRead(ns, keys, codec.Want{Near: n.cfg.NearTTL, Load: l != nil})
	missing := make([]int, 0, len(keys)) // in this node's memory
	for i, key := range keys {
		if r.hashes[i] = ns.Hasher.Hash(key); !n.hit(ns, r.hashes[i], key, &r.got[i]) {
			r.got[i] = found{}
			missing = append(missing, i)
		}
	}
	if len(missing) == 0 {
		return r
	}
	ctx, end := n.observe(ctx, StepCall, codec.KindName(codec.KindGetMany), ns.Name)
	r.ask(ctx, missing)
	var turns []*turn
	var wait []int // keys that others load
	for _, i := range missing {
		if l != nil && ctx.Err() == nil && errors.Is(r.errs[i], ErrUnavailable) { // its owner is silent
			r.got[i].turn = &turn{op: r.op(i), done: make(chan struct{})}
		}
		if t := r.got[i].turn; t != nil {
			turns = append(turns, t)
		} else if r.got[i].loading {
			wait = append(wait, i)
		}
	}
	if len(turns) > 0 {
		n.startLoading(ctx, l, turns...)
	}
	each(len(wait), func(j int) {
		i := wait[j]
		o := r.op(i)
		r.got[i], r.errs[i] = n.load(ctx, &o, l)
	})
	for _, i := range missing {
		if t := r.got[i].turn; t != nil {
			r.got[i], r.errs[i] = t.wait(ctx, n)
		}
		r.errs[i] = counted(ns, &r.got[i], r.errs[i])
	}
	end.with(firstFailure(r.errs))
	return r
}

// firstFailure returns an error that is more than a missing value, if there is one.
func firstFailure(errs []error) error {
	for _, err := range errs {
		if err != nil && !isMiss(err) {
			return err
		}
	}
	return nil
}

// op returns the read of a key.
func (r *manyRead) op(i int) op {
	return *reading(r.namespace, r.hashes[i], r.keys[i], r.want)
}

// ask asks the owners for keys.
func (r *manyRead) ask(ctx context.Context, keys []int) {
	ctx, cancel := context.WithTimeout(ctx, r.n.cfg.RequestTimeout)
	defer cancel()
	var single errgroup.Group // requests for one key
	single.SetLimit(keysAtATime)
	askEach := func(keys []int) {
		for _, i := range keys {
			single.Go(func() error {
				if r.errs[i] = r.n.check(ctx, r.keys[i]); r.errs[i] == nil { // it may have waited too long for its turn
					o := r.op(i)
					r.errs[i] = r.n.read(ctx, &o, &r.got[i])
				}
				return nil
			})
		}
	}
	askPart := func(p *manyPart) {
		if p.owner != nil {
			p.keys = r.askHedged(ctx, p.owner, p.keys)
		}
		askEach(p.keys)
	}
	parts := r.byOwner(keys)
	var owners sync.WaitGroup // all calls have a deadline, and so its goroutines end
	for i := 1; i < len(parts); i++ {
		owners.Go(func() { askPart(&parts[i]) })
	}
	askPart(&parts[0])
	owners.Wait()
	_ = single.Wait()
}

// manyPart is the keys of one request. Without an owner, each needs a request of its own.
type manyPart struct {
	owner *members.Holder
	keys  []int
}

// byOwner divides keys among requests.
func (r *manyRead) byOwner(keys []int) (parts []manyPart) {
	view, fenced := r.n.members.View(), r.n.authority.FencedOff()
	room := min(2*len(keys)/max(len(view.Holders), 1), codec.MaxGetMany)
	for _, i := range keys {
		h := view.Owner(ring.SlotOf(r.hashes[i]))
		if h == nil || h.Peer == nil || fenced || r.namespace.Number == registry.Unlisted {
			h = nil
		}
		at := len(parts) - 1
		for at >= 0 && parts[at].owner != h {
			at--
		}
		if at < 0 || len(parts[at].keys) == codec.MaxGetMany {
			at, parts = len(parts), append(parts, manyPart{h, make([]int, 0, room)})
		}
		parts[at].keys = append(parts[at].keys, i)
	}
	return parts
}

// askOwner gets keys from one owner, and returns those that need a request of their own.
func (r *manyRead) askOwner(ctx context.Context, h *members.Holder, part []int) (again []int) {
	n, ns := r.n, r.namespace
	if !ns.Waiting.Enter() {
		for _, i := range part {
			r.errs[i] = errCrowded
		}
		return nil
	}
	defer ns.Waiting.Leave()
	buf := n.buffers.Take()
	defer n.buffers.Give(buf)
	now := n.clock.Uptime()
	*buf = codec.AppendGetMany(*buf, ns.Name, r.want, len(part))
	for _, i := range part {
		r.fills[i] = n.slots.Begin(cache.Ref{Hash: r.hashes[i], Cache: ns.Number, Key: r.keys[i]}, r.want.Near, now)
		*buf = codec.AppendString(*buf, r.keys[i])
	}
	b, err := h.Peer.CallInto(ctx, codec.KindGetMany, *buf, *buf, n.timeout(ctx))
	if err != nil {
		return part
	}
	*buf = b // the next reply of this size has room
	d := codec.NewDecoder(b)
	for _, i := range part {
		var a protocol.Answer
		err := n.decodeAnswer(d.Bytes(), &a, h.ID)
		if err == nil {
			a.Value = slices.Clip(bytes.Clone(a.Value)) // the reply's memory is used again
			n.endRead(&r.fills[i], &a, r.want.Load)
		}
		if o := r.op(i); err != nil || n.again(&o, nil, &a, h, nil, 0) {
			again = append(again, i)
		} else {
			r.errs[i] = n.heard(&o, h, &a, n.answerError(&a), &r.got[i])
		}
	}
	return again
}
