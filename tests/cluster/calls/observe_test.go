package calls

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

// notes is an Observer that writes down the steps in the order in which they begin. Each names
// the step that it is part of.
type notes struct {
	node string
	log  *steps
}

type steps struct {
	mu    sync.Mutex // guards what follows
	list  []string
	open  int
	trace string
}

type stepKey struct{}

func (o notes) Begin(ctx context.Context, s *cluster.Step) (context.Context, func(error)) {
	o.log.mu.Lock()
	defer o.log.mu.Unlock()
	in, _ := ctx.Value(stepKey{}).(string)
	what := fmt.Sprintf("%s: %s", o.node, s.Name)
	switch s.Kind {
	case cluster.StepServe:
		in, what = s.Trace[:strings.Index(s.Trace, "|")], what+" for "+s.Peer
	case cluster.StepRequest:
		what += " to " + s.Peer
		s.Trace = what + "|" + o.log.trace
	default:
		what += " in " + s.Cache
	}
	o.log.list = append(o.log.list, fmt.Sprintf("%s < %s", what, in))
	o.log.open++
	return context.WithValue(ctx, stepKey{}, what), func(error) {
		o.log.mu.Lock()
		defer o.log.mu.Unlock()
		o.log.open--
	}
}

// next returns the steps since the last call, when all have ended.
func (s *steps) next(t testing.TB) (list []string) {
	t.Helper()
	harness.Eventually(t, "all steps end", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.open == 0
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.list {
		if !strings.Contains(l, ": members ") && !strings.Contains(l, ": reach ") { // between nodes
			list = append(list, l)
		}
	}
	s.list = nil
	return list
}

// An Observer sees a call's steps on all nodes, and which is a part of which.
func TestObserver(t *testing.T) { harness.Virtual(t, testObserver) }

func testObserver(t *harness.Bubble) {
	ctx := context.Background()
	var log steps
	nodes := []*cluster.Node{harness.StartNode(t, "a", nil, func(c *cluster.Config) { c.Backups, c.Observer = -1, notes{"a", &log} })}
	nodes = append(nodes, harness.StartNode(t, "b", nodes, func(c *cluster.Config) { c.Backups, c.Observer = -1, notes{"b", &log} }))
	harness.WaitAgreed(t, nodes...)
	caches := harness.OpenLoading(t, nodes, cluster.Options[string]{})
	here, there := harness.OwnedKey(nodes[0], "loaded", true), harness.OwnedKey(nodes[0], "loaded", false)
	node.Of(nodes[1]).Asks.Handle("echo", func(ctx context.Context, request string) ([]byte, error) {
		in, _ := ctx.Value(stepKey{}).(string)
		return []byte(in), nil
	})
	for _, c := range []struct {
		name string
		do   func() error
		want []string
	}{
		{"a Set here", func() error { return caches[0].Set(ctx, here, "v") }, []string{"a: set in loaded < "}},
		{"a hit here", func() error { _, err := caches[0].Get(ctx, here); return err }, nil},
		{"a Set there", func() error { return caches[0].Set(ctx, there, "v") }, []string{
			"a: set in loaded < ", "a: set to b < a: set in loaded", "b: set for a < a: set to b",
		}},
		{"a Get there", func() error { _, err := caches[0].Get(ctx, there); return err }, []string{
			"a: get in loaded < ", "a: get to b < a: get in loaded", "b: get for a < a: get to b",
		}},
		{"a near hit", func() error { _, err := caches[0].Get(ctx, there); return err }, nil},
		{"near hits of GetMany", func() error { _, err := caches[0].GetMany(ctx, []string{here, there}); return err }, nil},
		{"a Delete there", func() error { return caches[0].Delete(ctx, there) }, []string{
			"a: delete in loaded < ", "a: delete to b < a: delete in loaded", "b: delete for a < a: delete to b",
		}},
		{"a GetMany", func() error { _, err := caches[0].GetMany(ctx, []string{here, there}); return err }, []string{
			"a: get_many in loaded < ", "a: get_many to b < a: get_many in loaded", "b: get_many for a < a: get_many to b",
		}},
		{"a load", func() error {
			_, err := caches[0].GetOrLoad(ctx, there, func(context.Context) (string, error) { return "v", nil })
			return err
		}, []string{
			"a: get in loaded < ", "a: get to b < a: get in loaded", "b: get for a < a: get to b",
			"a: load in loaded < a: get in loaded", "a: loaded to b < a: load in loaded", "b: loaded for a < a: loaded to b",
		}},
		{"a Clear", func() error { return caches[0].Clear(ctx) }, []string{"a: clear in loaded < "}},
		{"an Ask", func() error {
			b, err := node.Of(nodes[0]).Asks.Ask(ctx, "b", "echo", "")
			if string(b) != "b: ask for a" {
				t.Errorf("the function runs in %q", b)
			}
			return err
		}, []string{"a: ask to b < ", "b: ask for a < a: ask to b"}},
	} {
		log.next(t)
		if err := c.do(); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
		if got := log.next(t); !slices.Equal(got, c.want) {
			t.Errorf("%s:\n got %q\nwant %q", c.name, got, c.want)
		}
	}

	// A trace that is too long stays here, and the request is answered all the same.
	log.trace = strings.Repeat("x", cluster.MaxTrace)
	if err := caches[0].Set(ctx, there, "v"); err != nil {
		t.Error(err)
	}
	if got := log.next(t); len(got) != 2 {
		t.Errorf("with a long trace: %q", got)
	}
}

// Stats tell how long requests took, by kind and member, and how long writes waited for near copies.
func TestTraffic(t *testing.T) { harness.Virtual(t, testTraffic) }

func testTraffic(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.Backups = -1 })
	caches := harness.OpenAll(t, nodes, "c")
	key := harness.OwnedKey(nodes[0], "c", true)
	time.Sleep(cluster.MaxNearTTL) // until then a write asks every member
	before := nodes[0].Stats()
	for range 3 {
		if err := caches[0].Set(ctx, key, []byte("v")); err != nil { // the first one takes nothing back
			t.Fatal(err)
		}
		if _, err := caches[1].Get(ctx, key); err != nil {
			t.Fatal(err)
		}
	}
	here, there := nodes[0].Stats(), nodes[1].Stats()
	if got := here.Revocations.Count - before.Revocations.Count; got != 2 {
		t.Errorf("%d writes have waited for near copies, not 2", got)
	}
	reads := there.Peers["n1"].Reads
	if there.Latency["get"].Count != 3 || reads.Count != 3 || reads.Buckets[len(reads.Buckets)-1].Count != 3 || !there.Peers["n1"].Connected {
		t.Errorf("the reader has %+v", there.Traffic)
	}
	if here.Waiting+there.Waiting != 0 || here.WritingBytes != 0 {
		t.Errorf("calls are still under way: %+v", here.Traffic)
	}
}
