package groupcachepeers

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang/groupcache"
	pb "github.com/golang/groupcache/groupcachepb"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

var groups atomic.Int64

// newGroup creates a group with a name of its own: groupcache never forgets one. In this
// process it has no peers, so it always runs its getter.
func newGroup(get func(ctx context.Context, key string) (string, error)) *groupcache.Group {
	return groupcache.NewGroup(fmt.Sprint("/group ", groups.Add(1)), 32<<20, groupcache.GetterFunc(
		func(ctx context.Context, key string, dest groupcache.Sink) error {
			v, err := get(ctx, key)
			if err != nil {
				return err
			}
			return dest.SetString(v)
		}))
}

// start starts nodes that answer for the groups of this process.
func start(t testing.TB, nodes int, change ...func(*cluster.Config)) []*cluster.Node {
	t.Helper()
	list := clustertest.Start(t, nodes, change...)
	for _, n := range list {
		serve(n)
	}
	return list
}

// ask asks the owner of a key, as a group on that node does. remote is false if the node owns it.
func ask(ctx context.Context, n *cluster.Node, group, key string) (value string, remote bool, err error) {
	peer, remote := picker{n, group}.PickPeer(key)
	if !remote {
		return "", false, nil
	}
	var out pb.GetResponse
	err = peer.Get(ctx, &pb.GetRequest{Group: &group, Key: &key}, &out)
	return string(out.Value), true, err
}

// remoteKey returns a key that another node owns.
func remoteKey(n *cluster.Node, group string) string {
	for i := 0; ; i++ {
		key := fmt.Sprint("key ", i)
		if _, remote := (picker{n, group}).PickPeer(key); remote {
			return key
		}
	}
}

func TestOneNodeOwnsAKeyAndTheOthersAskIt(t *testing.T) {
	nodes := start(t, 3)
	g := newGroup(func(_ context.Context, key string) (string, error) { return "value of " + key, nil })
	for i := range 100 {
		key := fmt.Sprintf("a/b %d\x00\xff", i)
		owners := 0
		for _, n := range nodes {
			v, remote, err := ask(context.Background(), n, g.Name(), key)
			if !remote {
				owners++
			} else if err != nil || v != "value of "+key {
				t.Fatalf("%s got %q, %v", n.Name(), v, err)
			}
		}
		if owners != 1 {
			t.Fatalf("%q has %d owners", key, owners)
		}
	}
}

func TestErrors(t *testing.T) {
	const maxValue = 100_000
	nodes := start(t, 2, func(c *cluster.Config) { c.MaxValue = maxValue })
	returns := func(v string, err error) string {
		return newGroup(func(context.Context, string) (string, error) { return v, err }).Name()
	}
	for _, c := range []struct {
		group string
		want  string // a part of the error
	}{
		{returns(strings.Repeat("v", maxValue), nil), ""},
		{returns(strings.Repeat("v", maxValue+1), nil), "100001 bytes"},
		{returns("", errors.New("the database is down")), "the database is down"},
		{"nothing", `n2 has no group "nothing"`},
	} {
		v, _, err := ask(context.Background(), nodes[0], c.group, remoteKey(nodes[0], c.group))
		if c.want == "" && (err != nil || len(v) != maxValue) {
			t.Errorf("got %d bytes, %v", len(v), err)
		}
		if c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("error %v, want %q", err, c.want)
		}
	}
}

// The getter outlasts the time of any other request.
func TestSlowGetterIsAskedOnce(t *testing.T) {
	const requestTimeout = 100 * time.Millisecond
	nodes := start(t, 2, func(c *cluster.Config) { c.RequestTimeout = requestTimeout })
	g := newGroup(func(context.Context, string) (string, error) {
		time.Sleep(3 * requestTimeout)
		return "v", nil
	})
	v, _, err := ask(context.Background(), nodes[0], g.Name(), remoteKey(nodes[0], g.Name()))
	if requests := g.Stats.ServerRequests.Get(); v != "v" || requests != 1 {
		t.Errorf("got %q, %v after %d requests", v, err, requests)
	}
}

func TestFallbacksAreLoggedWithoutTheKey(t *testing.T) {
	const maxValue = 100_000
	var log harness.NodeLog
	nodes := start(t, 2, harness.LogTo(&log), func(c *cluster.Config) { c.MaxValue = maxValue })
	fails := newGroup(func(_ context.Context, key string) (string, error) { return "", fmt.Errorf("no row has %s", key) })
	large := newGroup(func(context.Context, string) (string, error) { return strings.Repeat("v", maxValue+1), nil })
	for group, cause := range map[string]string{
		fails.Name(): "the getter has failed",
		large.Name(): "longer than Config.MaxValue",
		"nothing":    "no such group",
	} {
		key := remoteKey(nodes[0], group)
		const requests = 10
		for range requests {
			_, _, _ = ask(context.Background(), nodes[0], group, key)
		}
		if lines := log.Count(cause); lines == 0 || lines == requests || log.Count(key) > 0 {
			t.Errorf("want %q, but not for each request, and not %q. The log has:\n%s", cause, key, &log)
		}
	}
}

func TestAskingEndsWithTheContext(t *testing.T) {
	nodes := start(t, 2)
	g := newGroup(func(ctx context.Context, _ string) (string, error) {
		<-ctx.Done() // when the node is closed
		return "", ctx.Err()
	})
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	if _, _, err := ask(ctx, nodes[0], g.Name(), remoteKey(nodes[0], g.Name())); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("error %v", err)
	}
}

// While nodes disagree on a key's owner nobody passes a request on, so no request runs in circles.
func TestNobodyPassesARequestOn(t *testing.T) {
	nodes := start(t, 3)
	g := newGroup(func(context.Context, string) (string, error) { return "v", nil })
	key := remoteKey(nodes[0], g.Name())
	picked, _ := picker{nodes[0], g.Name()}.PickPeer(key)
	p := picked.(peer)
	if err := p.Get(context.WithValue(context.Background(), answering{p.request}, true), nil, new(pb.GetResponse)); !errors.Is(err, errMoved) {
		t.Errorf("a request is passed on: %v", err)
	}
	other := nodes[1]
	if other.Name() == p.name {
		other = nodes[2]
	}
	p.name = other.Name()
	if err := p.Get(context.Background(), nil, new(pb.GetResponse)); err == nil || !strings.Contains(err.Error(), errMoved.Error()) {
		t.Errorf("a node answers for a key that it does not own: %v", err)
	}
}

// A getter that answers another node reads other keys at their owners, but not its own key.
func TestGetterAsksTheOwnersOfOtherKeys(t *testing.T) {
	nodes := start(t, 2, func(c *cluster.Config) { c.RequestTimeout = 10 * time.Second })
	inner := newGroup(func(context.Context, string) (string, error) { return "inner", nil })
	var outer *groupcache.Group
	outer = newGroup(func(ctx context.Context, key string) (string, error) {
		if _, _, err := ask(ctx, nodes[0], outer.Name(), key); !errors.Is(err, errMoved) {
			return "", fmt.Errorf("the request itself is passed on: %w", err)
		}
		v, _, err := ask(ctx, nodes[1], inner.Name(), remoteKey(nodes[1], inner.Name()))
		return v, err
	})
	if v, _, err := ask(context.Background(), nodes[0], outer.Name(), remoteKey(nodes[0], outer.Name())); v != "inner" {
		t.Errorf("got %q, %v", v, err)
	}
}

// A node that leaves is asked no more, and the others own its keys.
func TestANodeLeaves(t *testing.T) {
	nodes := start(t, 3)
	g := newGroup(func(_ context.Context, key string) (string, error) { return "value of " + key, nil })
	left := make(chan error)
	go func() { left <- nodes[2].Leave(context.Background()) }()
	failed, last := 0, false
	for i := 0; !last; i++ {
		select {
		case err := <-left:
			if err != nil {
				t.Fatal(err)
			}
			last = true
		default:
		}
		v, remote, err := ask(context.Background(), nodes[0], g.Name(), fmt.Sprint(i))
		switch {
		case err != nil:
			failed++ // the group runs its own getter
		case remote && v != fmt.Sprint("value of ", i):
			t.Fatalf("got %q", v)
		}
	}
	t.Logf("%d requests failed while a node left", failed)
	for i := range 100 {
		v, remote, err := ask(context.Background(), nodes[0], g.Name(), fmt.Sprint("later ", i))
		if err != nil || remote && v != fmt.Sprint("value of later ", i) {
			t.Fatalf("got %q, %v", v, err)
		}
	}
}

// In the environment of the other process: an address to join, and the name of the group.
const joinVar, groupVar = "PEERCACHE_TEST_JOIN", "PEERCACHE_TEST_GROUP"

// The other process registers its node, and its group gets from this process what this one owns.
func TestTwoProcesses(t *testing.T) {
	if join := os.Getenv(joinVar); join != "" {
		otherProcess(t, join)
		return
	}
	node := start(t, 1)[0]
	g := newGroup(func(_ context.Context, key string) (string, error) { return "first has " + key, nil })
	cmd := exec.Command(os.Args[0], "-test.run", "^TestTwoProcesses$", "-test.timeout", "1m")
	cmd.Env = append(os.Environ(), joinVar+"="+node.GossipAddr(), groupVar+"="+g.Name())
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	first, second := bytes.Count(out, []byte("first has")), bytes.Count(out, []byte("second has"))
	if first+second != 100 || first < 20 || second < 20 {
		t.Errorf("the first process has loaded %d keys, the second %d", first, second)
	}
}

func otherProcess(t *testing.T, join string) {
	node, err := cluster.Start(t.Context(), cluster.Config{Name: "second", Join: []string{join}, RequestTimeout: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	Register(node)
	g := groupcache.NewGroup(os.Getenv(groupVar), 1<<20, groupcache.GetterFunc(
		func(_ context.Context, key string, dest groupcache.Sink) error {
			return dest.SetString("second has " + key)
		}))
	for i := range 100 {
		var v string
		if err := g.Get(t.Context(), fmt.Sprint(i), groupcache.StringSink(&v)); err != nil {
			t.Fatal(err)
		}
		fmt.Println(v)
	}
	if n := g.Stats.PeerErrors.Get(); n != 0 {
		t.Errorf("%d requests failed", n)
	}
}
