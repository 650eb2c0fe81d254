package cluster

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
	"go.uber.org/goleak"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestMain(m *testing.M) {
	if flag.Parse(); flag.Lookup("test.bench").Value.String() == "" && !*long {
		debug.SetGCPercent(400) // the short tests start many nodes, and keep few
	}
	goleak.VerifyTestMain(m)
}

var long = flag.Bool("long", false, "run the tests that take long too, and the others with more entries")

// needLong skips a test that takes many seconds of a processor, unless -long is given.
func needLong(t testing.TB) {
	t.Helper()
	if !*long {
		t.Skip("takes long: make test")
	}
}

// needProcesses skips a test that starts other programs, unless "make test" runs it.
func needProcesses(t testing.TB) {
	t.Helper()
	if os.Getenv("PEERCACHE_PROCESSES") == "" {
		t.Skip("starts programs: make test")
	}
}

// testLogger shows a node's log when PEERCACHE_TEST_LOG is set.
func testLogger(name string) *slog.Logger {
	if os.Getenv("PEERCACHE_TEST_LOG") == "" {
		return nil
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", name)
}

// nodeLog keeps what nodes log.
type nodeLog struct {
	mu   sync.Mutex // guards text
	text bytes.Buffer
}

func (l *nodeLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *nodeLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// next returns what was logged since the last call.
func (l *nodeLog) next() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.text.Reset()
	return l.text.String()
}

// count returns how many lines have all parts.
func (l *nodeLog) count(parts ...string) int {
	found := 0
	for line := range strings.Lines(l.String()) {
		if !slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(line, p) }) {
			found++
		}
	}
	return found
}

// logger logs lines from INFO on, without times.
func (l *nodeLog) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}))
}

// slowest is what a call may take before a test fails. It says nothing of how
// long calls take: it is for slow machines with the race detector.
const slowest = 20 * time.Second

// startNode starts a node that joins others, and closes it when the test ends.
func startNode(t testing.TB, name string, join []*Node, change func(*Config)) *Node {
	t.Helper()
	return startWith(t, Start, name, join, change)
}

// beginNode is startNode, but returns while the node is joining.
func beginNode(t testing.TB, name string, join []*Node, change func(*Config)) *Node {
	t.Helper()
	return startWith(t, begin, name, join, change)
}

// begin is Start, but returns while the node is joining.
func begin(ctx context.Context, cfg Config) (*Node, error) {
	n, err := listen(ctx, cfg)
	if err == nil {
		n.tasks.Go(func(ctx context.Context) { _ = n.join(ctx) }) // ends with the node
	}
	return n, err
}

func startWith(t testing.TB, start func(context.Context, Config) (*Node, error), name string, join []*Node, change func(*Config)) *Node {
	t.Helper()
	cfg := Config{Name: name, Logger: testLogger(name), RequestTimeout: slowest, JoinWait: 200 * time.Millisecond}
	for _, n := range join {
		cfg.Join = append(cfg.Join, n.GossipAddr())
	}
	if change != nil {
		change(&cfg)
	}
	if b, ok := t.(*bubble); ok {
		b.settle(&cfg)
	}
	n, err := start(context.Background(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Errorf("closing %s: %v", name, err)
		}
	})
	return n
}

// waitActive waits until nodes serve that begin has started.
func waitActive(t testing.TB, nodes ...*Node) {
	t.Helper()
	for _, n := range nodes {
		select {
		case <-n.joined:
		case <-time.After(30 * time.Second):
			t.Fatalf("%s is not active: %v; members %+v; stats %+v", n.Name(), n.Ready(), n.Members(), n.Stats())
		}
	}
}

// startNodes starts a cluster and waits until all its nodes agree.
func startNodes(t testing.TB, count int, change func(*Config)) []*Node {
	t.Helper()
	var nodes []*Node
	for i := range count {
		nodes = append(nodes, startNode(t, fmt.Sprintf("n%d", i+1), nodes, change))
	}
	waitAgreed(t, nodes...)
	return nodes
}

// eventually waits for a condition.
func eventually(t testing.TB, what string, f func() bool) {
	t.Helper()
	look := time.NewTicker(2 * time.Millisecond)
	defer look.Stop()
	giveUp := time.After(30 * time.Second)
	for !f() {
		select {
		case <-look.C:
		case <-giveUp:
			t.Fatalf("not within 30 s: %s", what)
		}
	}
}

// waitAgreed waits until the nodes have one table, and all slots are served.
func waitAgreed(t testing.TB, nodes ...*Node) {
	t.Helper()
	eventually(t, fmt.Sprintf("%d nodes agree", len(nodes)), func() bool {
		active := 0
		for _, n := range nodes {
			v := n.members.View()
			if v.Table.Digest != nodes[0].members.View().Table.Digest || len(v.Table.Active) != len(nodes) {
				return false
			}
			active += n.slots.Served()
		}
		return active == cache.Slots
	})
}

func openBytes(t testing.TB, n *Node, name string) *Cache[[]byte] {
	t.Helper()
	c, err := NewCache(n, name, Options[[]byte]{})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func openAll(t testing.TB, nodes []*Node, name string) []*Cache[[]byte] {
	t.Helper()
	var list []*Cache[[]byte]
	for _, n := range nodes {
		list = append(list, openBytes(t, n, name))
	}
	return list
}

// bubble is a test whose nodes live on a network in memory and in virtual time, so that
// a busy machine changes nothing. startNode and what builds on it see to that.
type bubble struct {
	*testing.T
	host  *sim.Host
	wrap  func(net.Conn) net.Conn // what nodes dial, if not nil
	mu    sync.Mutex              // guards procs while nodes start together
	procs map[string]*sim.Process // by the names of the nodes; the latest of each
}

// virtual runs a test in a bubble. It cannot have subtests there.
func virtual(t *testing.T, f func(t *bubble)) {
	synctest.Test(t, func(t *testing.T) {
		net := sim.New(sim.Config{})
		t.Cleanup(net.Close) // runs last: after the nodes are closed
		f(&bubble{T: t, host: net.Host("localhost", "127.0.0.1"), procs: make(map[string]*sim.Process)})
	})
}

// settle makes a node a process of its own on the bubble's one host.
func (b *bubble) settle(cfg *Config) {
	p := b.host.Process()
	b.mu.Lock()
	b.procs[cfg.Name] = p
	b.mu.Unlock()
	cfg.listen, cfg.dial = p.Listen, p.Dial
	if wrap := b.wrap; wrap != nil {
		cfg.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			c, err := p.Dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return wrap(c), nil
		}
	}
	cfg.transport = func(bind string) (memberlist.Transport, error) {
		t, err := p.Transport(bind)
		if err != nil {
			return nil, err
		}
		return t, nil
	}
}

// count is small without -long.
func count(n int) int {
	if !*long {
		return n / 20
	}
	return n
}

// fillCache writes n entries through a cache and returns their keys.
func fillCache(t testing.TB, c *Cache[[]byte], n int) []string {
	t.Helper()
	keys := make([]string, n)
	var wg sync.WaitGroup
	for w := range 16 {
		wg.Go(func() {
			for i := w; i < n; i += 16 {
				keys[i] = fmt.Sprint("entry", i)
				if err := c.Set(context.Background(), keys[i], []byte(keys[i])); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	return keys
}

// checkAll reads all keys back.
func checkAll(t testing.TB, c *Cache[[]byte], keys []string) {
	t.Helper()
	got, err := c.GetMany(context.Background(), keys)
	if err != nil {
		t.Errorf("reading all: %v", err)
	}
	lost := 0
	for _, k := range keys {
		if string(got[k]) != k {
			lost++
		}
	}
	if lost > 0 {
		t.Errorf("%d of %d entries are lost", lost, len(keys))
	}
}
