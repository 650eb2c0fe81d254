//go:build long

package requests

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestOwnerServesWritesAndReads(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		_, p := start(t, 1, nil)
		set := p.write(codec.KindSet, "k", protocol.WriteCall{Value: []byte("v"), TTL: time.Hour})
		time.Sleep(time.Minute)
		a := p.get("c", "k")
		if set.Status != protocol.Written || a.Status != protocol.Found || string(a.Value) != "v" || a.Version != set.Version || a.Left.Round(time.Second) != 59*time.Minute {
			t.Errorf("a Set answers %+v, and a Get a minute later %+v", set, a)
		}
		if deleted, a := p.write(codec.KindDelete, "k", protocol.WriteCall{}), p.get("c", "k"); deleted.Status != protocol.Written || a.Status != protocol.Missing {
			t.Errorf("a Delete answers %v, and a Get after it %v", deleted.Status, a.Status)
		}
	})
}

// With the digest, the caller can tell whether its own table differs.
func TestOnlyTheOwnerServes(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes, p := start(t, 2, func(c *cluster.Config) { c.Backups = -1 })
		key := harness.Elsewhere(nodes[0], "c")
		for what, a := range map[string]answer{
			"Get of an unknown cache": p.get("c", key),
			"Set":                     p.write(codec.KindSet, key, protocol.WriteCall{Value: []byte("v")}),
			"Get":                     p.get("c", key),
		} {
			if a.Status != protocol.NotMine || a.digest == 0 {
				t.Errorf("%s: %v with the digest %x", what, a.Status, a.digest)
			}
		}
	})
}

// The keys whose values do not fit are marked, so that the caller asks for them again.
func TestGetManyIsBounded(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		_, p := start(t, 1, nil)
		for key, size := range map[string]int{"a": 900 << 10, "b": 901 << 10, "c": 902 << 10, "small": 1} {
			p.write(codec.KindSet, key, protocol.WriteCall{Value: make([]byte, size)})
		}
		var got []string
		for _, a := range p.getMany("b", "none", "a", "c", "small") {
			got = append(got, fmt.Sprint(a.Status, " ", len(a.Value)>>10))
		}
		if want := []string{"found 901", "missing 0", "found 900", "not executed 0", "found 0"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// A bad request gets a refusal, and the connection goes on.
func TestRefusals(t *testing.T) {
	const malformed, refused = 1, 2 // the codes go over the wire
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes, p := start(t, 1, func(c *cluster.Config) { c.MaxValue = 1 << 10 })
		expect := func(what string, kind wire.Kind, body []byte, code byte, counted uint64) {
			before := nodes[0].Stats().Malformed
			var remote *wire.RemoteError
			if _, err := p.call(kind, body); !errors.As(err, &remote) || remote.Code != code {
				t.Errorf("%s: got %v, want the code %d", what, err, code)
			}
			if got := nodes[0].Stats().Malformed - before; got != counted {
				t.Errorf("%s: %d are counted as malformed, want %d", what, got, counted)
			}
		}
		for _, kind := range []wire.Kind{
			codec.KindGet, codec.KindGetMany, codec.KindSet, codec.KindDelete, codec.KindAdd, codec.KindTouch, codec.KindEdit, codec.KindLoaded, codec.KindKeys, codec.KindTraced,
		} {
			expect("an empty "+codec.KindName(kind), kind, nil, malformed, 1)
		}
		expect("a Get without a key", codec.KindGet, codec.AppendGet(nil, "c", "", &codec.Want{}), malformed, 1)
		expect("a long value", codec.KindSet, codec.AppendWrite(nil, "c", "k", &protocol.WriteCall{Value: make([]byte, 1<<10+1)}), refused, 0)
		if a := p.get("c", "k"); a.Status != protocol.Missing {
			t.Errorf("after the refusals a Get answers %v", a.Status)
		}
	})
}

// A node that has lost its quorum may have missed writes. It shows no value, reports no miss, and takes no write.
func TestNoAnswerWithoutAuthority(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes, p := start(t, 2, func(c *cluster.Config) { c.Fence = 2 })
		key := harness.Elsewhere(nodes[1], "c")
		if err := harness.OpenBytes(t, nodes[0], "c").Set(t.Context(), key, []byte("v")); err != nil {
			t.Fatal(err)
		}
		t.Procs[nodes[1].Name()].Kill()
		time.Sleep(2 * timing.FenceFor)
		for what, a := range map[string]answer{
			"Get":                     p.get("c", key),
			"GetMany":                 p.getMany(key)[0],
			"Get of a missing key":    p.get("c", "none"),
			"Get of an unknown cache": p.get("unknown", key),
			"Delete":                  p.write(codec.KindDelete, key, protocol.WriteCall{}),
		} {
			if a.Status != protocol.Fenced && a.Status != protocol.NotExecuted || len(a.Value) > 0 {
				t.Errorf("%s: %v, %q", what, a.Status, a.Value)
			}
		}
	})
}
