package harness

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

// WaitBackedUp waits until Stats says that every slot has all its backups.
func WaitBackedUp(t testing.TB, backups int, nodes ...*cluster.Node) {
	t.Helper()
	Eventually(t, "every slot is backed up", func() bool {
		sum := 0
		for _, n := range nodes {
			s := n.Stats()
			if s.Backups != backups || s.SlotsBackedUp > s.SlotsOwned {
				return false
			}
			sum += s.SlotsBackedUp
		}
		return sum == cache.Slots
	})
}

// Elsewhere returns a key that another node owns.
func Elsewhere(n *cluster.Node, cacheName string) string {
	return OwnedKey(n, cacheName, false)
}

// OpenLoading opens a cache with a loader on every node.
func OpenLoading(t testing.TB, nodes []*cluster.Node, o cluster.Options[string]) []*cluster.Cache[string] {
	t.Helper()
	return OpenEach(t, nodes, "loaded", o)
}

// OpenEach opens a cache on every node.
func OpenEach[V any](t testing.TB, nodes []*cluster.Node, name string, o cluster.Options[V]) (list []*cluster.Cache[V]) {
	t.Helper()
	for _, n := range nodes {
		list = append(list, Open(t, n, name, o))
	}
	return list
}

// Open opens a cache, or ends the test.
func Open[V any](t testing.TB, n *cluster.Node, name string, o cluster.Options[V]) *cluster.Cache[V] {
	t.Helper()
	c, err := NewCache(n, name, o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// NewCache is cluster.NewCache. Without a LoadContext, it gives a loader all of its caller's values.
func NewCache[V any](n *cluster.Node, name string, o cluster.Options[V]) (*cluster.Cache[V], error) {
	if o.LoadContext == nil && (o.Load != nil || o.LoadMany != nil || o.DetachGetOrLoad) {
		o.LoadContext = func(ctx context.Context) context.Context { return ctx }
	}
	return cluster.NewCache(n, name, o)
}

// Patient gives all calls of a cache so much time, although its node has a RequestTimeout. With 0 they wait for a failover,
// as on a node without one.
func Patient[V any](c *cluster.Cache[V], wait time.Duration) *cluster.Cache[V] {
	if core := node.Behind(c).Core(); wait == 0 {
		core.AlwaysWait()
	} else {
		core.FixWait(wait)
	}
	return c
}

// AllPatient is Patient for the handles of several nodes.
func AllPatient[V any](caches []*cluster.Cache[V], wait time.Duration) []*cluster.Cache[V] {
	for _, c := range caches {
		Patient(c, wait)
	}
	return caches
}

// Sharing is a Clone with which all callers share a decoded value.
func Sharing[V any](v V) V { return v }

// Heap returns the bytes of live heap.
func Heap() int64 {
	runtime.GC()
	runtime.GC() // pools let go of their buffers only in a second collection
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Keeping opens a cache that keeps its deletions.
func KeepingDeleted(t *testing.T, n *SimNode, name string) *cluster.Cache[string] {
	t.Helper()
	return Open(t, n.Node, name, cluster.Options[string]{KeepDeleted: 10 * time.Minute})
}

var TestSecret = testsecret.New()

func WithSecret(secret string, old ...string) func(*cluster.Config) {
	return func(c *cluster.Config) { c.Secret, c.OldSecrets = secret, old }
}

// Names is a resolver that knows one name from some time on.
type Names struct {
	mu   sync.Mutex // guards addr and fail
	addr []netip.Addr
	Fail error // what every look-up ends with, if not nil
}

func (n *Names) Set(a ...netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.addr, n.Fail = a, nil
}

// SetFail sets Fail while nodes may look the name up.
func (n *Names) SetFail(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.Fail = err
}

func (n *Names) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.Fail != nil {
		return nil, n.Fail
	}
	if n.addr == nil {
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return n.addr, nil
}

func LogTo(l *NodeLog) func(*cluster.Config) {
	return func(c *cluster.Config) { c.Logger = l.Logger() }
}

// Between returns a random duration. Each order of magnitude is equally likely, so low must be above 0.
func Between(r *rand.Rand, low, high time.Duration) time.Duration {
	d := time.Duration(float64(low) * math.Pow(float64(high)/float64(low), r.Float64()))
	return d.Round(max(low/100, time.Microsecond))
}

func OneIn(r *rand.Rand, n int) bool { return r.IntN(n) == 0 }

// ForEver is the end of a span that has not ended.
const ForEver = time.Duration(never)

// Always is the period in which P1 is promised if the cluster is never split.
var Always = []Span{{0, ForEver}}

// OwnedKey returns a key that a node owns, or one that it does not.
func OwnedKey(n *cluster.Node, cacheName string, owned bool) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint("k", i); (n.Where(cacheName, key).Owner == n.Name()) == owned {
			return key
		}
	}
}

// MoveAway gives the links of a node another latency, unless that is zero.
func (s *Simulation) MoveAway(n *SimNode, latency time.Duration) {
	for _, o := range s.All() {
		if o != n && latency > 0 {
			s.Net.SetLink(n.Host.Name(), o.Host.Name(), simnet.Link{Latency: latency})
			s.Net.SetLink(o.Host.Name(), n.Host.Name(), simnet.Link{Latency: latency})
		}
	}
}

func ExpectValue(t testing.TB, c *cluster.Cache[int], want int) {
	t.Helper()
	if v, err := c.Get(context.Background(), "k"); v != want {
		t.Errorf("the value is %d, %v; want %d", v, err, want)
	}
}

// Numbers opens a cache on three nodes, and returns a key that the first one owns.
func (s *Simulation) Numbers() (nodes []*SimNode, caches []*cluster.Cache[int], key string) {
	nodes = s.Cluster(3)
	s.Settled()
	caches = OpenEach(s.T, OnlyNodes(nodes), "numbers", cluster.Options[int]{})
	return nodes, caches, s.OwnedBy(nodes[0], "numbers", 1)[0]
}

// WantKeys compares all keys of a cache with a list, in any order.
func WantKeys[V any](t testing.TB, c *cluster.Cache[V], want ...string) {
	t.Helper()
	var got []string
	for key, err := range c.Keys(context.Background()) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, key)
	}
	SameKeys(t, got, want)
}

// SameKeys checks that two lists have the same keys, in any order.
func SameKeys(t testing.TB, got, want []string) {
	t.Helper()
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	if !slices.Equal(got, want) {
		t.Errorf("%d keys are listed, want %d. They begin with %.20q and %.20q", len(got), len(want), got[:min(len(got), 5)], want[:min(len(want), 5)])
	}
}

// KeysWithTag returns the keys with a tag. With an error they are incomplete.
func KeysWithTag[V any](ctx context.Context, c *cluster.Cache[V], tag string) (keys []string, err error) {
	for key, err := range c.KeysWithTag(ctx, tag) {
		if err != nil {
			return keys, err
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// EachSideServes adds a negative Patience to a change of the Config, which may be nil. So no side of a partition needs a quorum.
func EachSideServes(change func(*cluster.Config)) func(*cluster.Config) {
	return func(c *cluster.Config) {
		if change != nil {
			change(c)
		}
		c.Patience = -1
	}
}
