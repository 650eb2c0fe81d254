package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/ring"
)

// fill sets entries that must not be lost, from all nodes.
func (s *simulation) fill(count int) {
	s.t.Helper()
	nodes := s.all()
	var wg sync.WaitGroup
	const writers = 32
	for w := range writers {
		wg.Go(func() {
			for i := w; i < count; i += writers {
				if err := nodes[i%len(nodes)].keep.Set(context.Background(), kept(i), []byte(kept(i))); err != nil {
					s.errorf("filling: %v", err)
				}
			}
		})
	}
	wg.Wait()
}

func kept(i int) string { return fmt.Sprint("kept", i) }

// lost counts the entries of fill that a node does not find.
func (s *simulation) lost(n *simNode, count int) int {
	s.t.Helper()
	keys := make([]string, count)
	for i := range keys {
		keys[i] = kept(i)
	}
	got, err := n.keep.GetMany(context.Background(), keys)
	if err != nil {
		s.errorf("reading all: %v", err)
	}
	lost := 0
	for _, k := range keys {
		if string(got[k]) != k {
			lost++
		}
	}
	return lost
}

// noneLost checks that every node finds all entries of fill.
func (s *simulation) noneLost(count int) {
	s.t.Helper()
	for _, n := range s.all() {
		if lost := s.lost(n, count); lost > 0 {
			s.errorf("%s: %d of %d entries are lost", n.Name(), lost, count)
		}
	}
}

// ownedBy returns keys of a cache that a node owns.
func (s *simulation) ownedBy(n *simNode, cache string, count int) []string {
	var keys []string
	for i := 0; len(keys) < count; i++ {
		if key := fmt.Sprint("key", i); n.Where(cache, key).Owner == n.Name() {
			keys = append(keys, key)
		}
	}
	return keys
}

// serves tells whether a node would answer a Get by itself.
func (n *simNode) serves(key string) bool {
	ok := n.server.ReadMemory(n.c.known(), ring.NewHasher("c").Hash(key), key, new(cache.Hit))
	return ok
}

// pick returns one of the nodes.
func (s *simulation) pick(r *rand.Rand) *simNode {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.nodes[r.IntN(len(s.nodes))]
}

// client makes random calls, which must not fail, until the context ends.
func (s *simulation) client(ctx context.Context, id int) {
	r := rand.New(rand.NewPCG(s.seed, 100+uint64(id)))
	for ctx.Err() == nil {
		s.call(id, r)
		time.Sleep(time.Duration(r.IntN(2000)) * time.Microsecond)
	}
}

// call makes a random call. Keys change with time, so that their histories stay
// short.
func (s *simulation) call(id int, r *rand.Rand) {
	epoch := time.Since(s.start) / (50 * time.Millisecond)
	hot := func() string { return fmt.Sprintf("hot%d/%d", r.IntN(4), epoch/4) }
	key := hot()
	if r.IntN(3) == 0 {
		key = fmt.Sprintf("warm%d/%d", r.IntN(30), epoch/40)
	}
	n := s.pick(r)
	end := func(key string, d callRecord, err error) {
		s.history.end("c/"+key, d, err)
		var partial *PartialError
		if d.failed(err) && !d.mayFail(err) && !errors.Is(err, ErrClosed) && !(s.mayFail && (errors.Is(err, ErrUnavailable) || errors.As(err, &partial))) {
			s.errorf("after %v: a %v on %s failed: %v", time.Since(s.start), d.kind, n.Name(), err)
		}
	}
	if r.IntN(10) > 0 {
		s.history.randomCall(context.Background(), n.c, key, id, r, end)
		return
	}
	d := callRecord{client: id, node: n.Name(), call: s.history.now()}
	keys := []string{key, hot()}
	got, err := n.c.GetMany(context.Background(), keys)
	for i, key := range keys { // as two clients, since they are two calls
		d.client, d.value = id+100*i, string(got[key])
		end(key, d, err)
	}
}

// randomCall makes a random call on a key. end gets each call when it is over: there are two if
// a write depends on a read.
func (c *callLog) randomCall(ctx context.Context, in *Cache[[]byte], key string, client int, r *rand.Rand, end func(key string, d callRecord, err error)) {
	d := callRecord{client: client, node: in.n.Name(), call: c.now()}
	var tags tagSet
	if oneIn(r, 2) {
		tags = 1 << r.IntN(4)
	}
	switch p := r.IntN(1000); {
	case p < 600:
		v, err := in.Get(ctx, key)
		d.value = text(v, err == nil)
		end(key, d, err)
	case p < 760:
		d.kind, d.value, d.tags = callSet, c.next(), tags
		o := []SetOption{Tags(tags.names()...)}
		if c.expires && oneIn(r, 4) {
			d.expires = true
			o = append(o, TTL(between(r, 100*time.Microsecond, 20*time.Millisecond)))
		}
		end(key, d, in.Set(ctx, key, []byte(d.value), o...))
	case p < 890:
		item, err := in.Read(ctx, key)
		d.value = text(item.Value, err == nil)
		end(key, d, err)
		if d.failed(err) {
			return
		}
		d.ret = c.now()
		if oneIn(r, 3) {
			time.Sleep(between(r, 50*time.Microsecond, 100*time.Millisecond))
		}
		write := callRecord{client: client, node: d.node, kind: callDelete, after: &d, call: c.now()}
		if oneIn(r, 6) {
			end(key, write, in.DeleteIf(ctx, key, item.Version))
			return
		}
		write.kind, write.value, write.tags = callSet, c.next(), tags
		end(key, write, in.SetIf(ctx, key, []byte(write.value), item.Version, Tags(tags.names()...)))
	case p < 980:
		d.kind = callDelete
		end(key, d, in.Delete(ctx, key))
	case p < 995:
		d.kind, d.tags = callInvalidate, 1<<r.IntN(4)
		end(key, d, in.InvalidateTags(ctx, d.tags.names()...))
	default:
		d.kind = callClear
		end(key, d, in.Clear(ctx))
	}
}

// text returns a value without its padding. Nobody sets an empty value.
func text(b []byte, there bool) string {
	if len(b) == 0 && there {
		return "nothing that anybody has set"
	}
	v, _, _ := strings.Cut(string(b), ":")
	return v
}
