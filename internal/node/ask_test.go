//go:build long

package node_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestAsk(t *testing.T) { harness.Virtual(t, testAsk) }

func testAsk(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.RequestTimeout = time.Second })
	asking, asked := nodes[0], nodes[1]
	node.Of(asked).Asks.Handle("echo", func(ctx context.Context, request string) ([]byte, error) {
		switch request {
		case "fail":
			return nil, errors.New("no luck")
		case "panic":
			panic("boom")
		case "hang":
			<-ctx.Done()
		}
		return []byte(request), nil
	})
	for _, c := range []struct{ member, service, request, want string }{
		{asked.Name(), "echo", "hello", ""},
		{asked.Name(), "echo", "", ""},
		{asked.Name(), "echo", "fail", "no luck"},
		{asked.Name(), "echo", "panic", "the function for echo panicked with a string"},
		{asked.Name(), "echo", "hang", "deadline exceeded"},
		{asked.Name(), "other", "hello", `has no service "other"`},
		{asked.Name(), "echo", strings.Repeat("x", node.Of(asked).Inside().Config.MaxValue+1), "too large"},
		{"nobody", "echo", "hello", `no other active member is called "nobody"`},
		{asking.Name(), "echo", "hello", "no other active member is called"},
	} {
		b, err := node.Of(asking).Asks.Ask(context.Background(), c.member, c.service, c.request)
		if c.want == "" && (err != nil || string(b) != c.request) {
			t.Errorf("%+v: got %q, %v", c, b, err)
		}
		if c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%+v: error %v", c, err)
		}
	}
	if err := asking.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := node.Of(asking).Asks.Ask(context.Background(), asked.Name(), "echo", "hello"); !errors.Is(err, cluster.ErrClosed) {
		t.Errorf("a closed node: error %v", err)
	}
}
