package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/requestctx"
)

// manyRead is a GetMany on this node. hashes, got and errs are beside keys.
type manyRead struct {
	n         *Node
	namespace *registry.Namespace
	want      codec.Want
	keys      []string
	hashes    []uint64
	got       []found
	errs      []error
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
		hashes: zeros(r.hashes, len(keys)), got: zeros(r.got, len(keys)), errs: zeros(r.errs, len(keys)),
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
	r.keys = nil
	r.n.many.Put(r)
}

// readMany gets several keys. It finds some in this node's memory. For the others it
// sends one request to each owner, and a request of its own for each key that is still
// missing then.
//
// With a function load, the owners say at once which keys this node is to load. load then gets the keys that were not in memory.
func (n *Node) readMany(ctx context.Context, ns *registry.Namespace, keys []string, timeout time.Duration, load func(context.Context, *manyRead, []int)) *manyRead {
	r := n.newManyRead(ns, keys, codec.Want{Near: n.cfg.NearTTL, Load: load != nil, Bare: load == nil})
	missing := make([]int, 0, len(keys)) // in this node's memory
	for i, key := range keys {
		r.hashes[i] = ns.Hasher.Hash(key)
		if n.hit(ns, r.hashes[i], key, &r.got[i]) {
			continue
		}
		r.got[i] = found{}
		if load == nil && n.missesAsBackup(ns, r.hashes[i], key) {
			r.errs[i] = counted(ns, &r.got[i], failure.ErrNotFound)
		} else {
			missing = append(missing, i)
		}
	}
	if len(missing) == 0 {
		return r
	}
	ctx, end := n.callbacks.Observe(ctx, callback.StepCall, codec.KindName(codec.KindGetMany), ns.Name)
	r.askWithin(ctx, missing, timeout)
	if load != nil {
		load(ctx, r, missing)
	}
	for _, i := range missing {
		r.errs[i] = counted(ns, &r.got[i], r.errs[i])
	}
	end.With(failure.FirstFailure(r.errs))
	return r
}

// op returns the read of a key.
func (r *manyRead) op(i int) op {
	key := r.keys[i]
	if r.want.Load { // a load may outlive the call
		key = strings.Clone(key)
	}
	return *reading(r.namespace, r.hashes[i], key, r.want)
}

// ask asks the owners for keys.
func (r *manyRead) ask(ctx context.Context, keys []int) {
	ctx, cancel := requestctx.WithTimeout(ctx, r.n.cfg.RequestTimeout)
	defer cancel()
	b := r.n.newBatch(gate.KeysAtATime)
	for _, i := range keys {
		b.addRead(r.op(i), &r.got[i], &r.errs[i])
	}
	b.Run(ctx)
}
