package harness

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
)

// BackupLease is how long after the crash of a host writes may wait for it.
const BackupLease = 5250 * time.Millisecond

// Fill sets entries that must not be lost, from all nodes. No Set may fail, unless it runs out of time during
// the backup lease of a crashed host. Then Fill repeats it.
func (s *Simulation) Fill(count int) {
	s.T.Helper()
	s.mu.RLock()
	leasesEnd := s.leasesEnd
	s.mu.RUnlock()
	nodes := s.All()
	var wg sync.WaitGroup
	const writers = 32
	for w := range writers {
		wg.Go(func() {
			for i := w; i < count; i += writers {
				set := func() error { return nodes[i%len(nodes)].Keep.Set(context.Background(), Kept(i), []byte(Kept(i))) }
				err := set()
				for errors.Is(err, cluster.ErrUnavailable) && time.Now().Before(leasesEnd) {
					time.Sleep(time.Millisecond) // so that time passes, however soon the Set has failed
					err = set()
				}
				if err != nil {
					s.Errorf("filling: %v", err)
				}
			}
		})
	}
	wg.Wait()
}

func Kept(i int) string { return fmt.Sprint("kept", i) }

// Lost counts the entries of fill that a node does not find.
func (s *Simulation) Lost(n *SimNode, count int) int {
	s.T.Helper()
	keys := make([]string, count)
	for i := range keys {
		keys[i] = Kept(i)
	}
	got, err := n.Keep.GetMany(context.Background(), keys)
	if err != nil {
		s.Errorf("reading all: %v", err)
	}
	lost := 0
	for _, k := range keys {
		if string(got[k]) != k {
			lost++
		}
	}
	return lost
}

// NoneLost checks that every node finds all entries of fill.
func (s *Simulation) NoneLost(count int) {
	s.T.Helper()
	for _, n := range s.All() {
		if lost := s.Lost(n, count); lost > 0 {
			s.Errorf("%s: %d of %d entries are lost", n.Name(), lost, count)
		}
	}
}

// OwnedBy returns keys of a cache that a node owns.
func (s *Simulation) OwnedBy(n *SimNode, cache string, count int) []string {
	var keys []string
	for i := 0; len(keys) < count; i++ {
		if key := fmt.Sprint("key", i); n.Where(cache, key).Owner == n.Name() {
			keys = append(keys, key)
		}
	}
	return keys
}

// Pick returns one of the nodes.
func (s *Simulation) Pick(r *rand.Rand) *SimNode {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.nodes[r.IntN(len(s.nodes))]
}

// Client makes random calls, which must not fail, until the context ends.
func (s *Simulation) Client(ctx context.Context, id int) {
	r := rand.New(rand.NewPCG(s.Seed, 100+uint64(id)))
	for ctx.Err() == nil {
		s.call(id, r)
		time.Sleep(time.Duration(r.IntN(2000)) * time.Microsecond)
	}
}

// call makes a random call. Keys change with time, so that their histories stay
// short.
func (s *Simulation) call(id int, r *rand.Rand) {
	epoch := time.Since(s.Start) / (50 * time.Millisecond)
	hot := func() string { return fmt.Sprintf("hot%d/%d", r.IntN(4), epoch/4) }
	key := hot()
	if r.IntN(3) == 0 {
		key = fmt.Sprintf("warm%d/%d", r.IntN(30), epoch/40)
	}
	n := s.Pick(r)
	end := func(key string, d CallRecord, err error) {
		s.History.End("c/"+key, d, err)
		if d.Failed(err) && !d.MayFail(err) && !errors.Is(err, cluster.ErrClosed) {
			s.Errorf("after %v: a %v on %s failed: %v", time.Since(s.Start), d.Kind, n.Name(), err)
		}
	}
	if r.IntN(10) > 0 {
		s.History.RandomCall(context.Background(), n.Name(), n.C, key, id, r, end)
		return
	}
	d := CallRecord{Client: id, Node: n.Name(), Call: s.History.Now()}
	keys := []string{key, hot()}
	got, err := n.C.GetMany(context.Background(), keys)
	for i, key := range keys { // as two clients, since they are two calls
		d.Client, d.Value = id+100*i, string(got[key])
		end(key, d, err)
	}
}

// RandomCall makes a random call on a key. end gets each call when it is over: there are two if
// a write depends on a read.
func (c *CallLog) RandomCall(ctx context.Context, node string, in *cluster.Cache[[]byte], key string, client int, r *rand.Rand, end func(key string, d CallRecord, err error)) {
	d := CallRecord{Client: client, Node: node, Call: c.Now()}
	var tags TagSet
	if OneIn(r, 2) {
		tags = 1 << r.IntN(4)
	}
	switch p := r.IntN(1000); {
	case p < 600:
		v, err := in.Get(ctx, key)
		d.Value = Text(v, err == nil)
		end(key, d, err)
	case p < 760:
		d.Kind, d.Value, d.Tags = CallSet, c.Next(), tags
		o := []cluster.SetOption{cluster.Tags(tags.Names()...)}
		if c.Expires && OneIn(r, 4) {
			d.expires = true
			o = append(o, cluster.TTL(Between(r, 100*time.Microsecond, 20*time.Millisecond)))
		}
		end(key, d, SetEitherWay(ctx, in, key, d.Value, o...))
	case p < 890:
		item, err := in.Read(ctx, key)
		d.Value = Text(item.Value, err == nil)
		end(key, d, err)
		if d.Failed(err) {
			return
		}
		d.Ret = c.Now()
		if OneIn(r, 3) {
			time.Sleep(Between(r, 50*time.Microsecond, 100*time.Millisecond))
		}
		write := CallRecord{Client: client, Node: d.Node, Kind: CallDelete, After: &d, Call: c.Now()}
		if OneIn(r, 6) {
			end(key, write, in.DeleteIf(ctx, key, item.Version))
			return
		}
		write.Kind, write.Value, write.Tags = CallSet, c.Next(), tags
		end(key, write, in.SetIf(ctx, key, []byte(write.Value), item.Version, cluster.Tags(tags.Names()...)))
	case p < 980:
		d.Kind = CallDelete
		end(key, d, in.Delete(ctx, key))
	case p < 995:
		d.Kind, d.Tags = CallInvalidate, 1<<r.IntN(4)
		end(key, d, in.InvalidateTags(ctx, d.Tags.Names()...))
	default:
		d.Kind = CallClear
		end(key, d, in.Clear(ctx))
	}
}

// SetEitherWay stores half of all values with Set, and the others with SetMany. It overwrites its memory afterwards, as a caller may.
func SetEitherWay(ctx context.Context, in *cluster.Cache[[]byte], key, value string, opts ...cluster.SetOption) error {
	b := []byte(value)
	defer clear(b)
	if b[len(b)-1]%2 == 0 {
		return in.Set(ctx, key, b, opts...)
	}
	writes := []cluster.Write[[]byte]{{Key: key, Value: b, Options: opts}}
	_ = in.SetMany(ctx, writes) // it wraps Err
	return writes[0].Err
}

// Text returns a value without its padding. Nobody sets an empty value.
func Text(b []byte, there bool) string {
	if len(b) == 0 && there {
		return "nothing that anybody has set"
	}
	v, _, _ := strings.Cut(string(b), ":")
	return v
}
