//go:build long

package typedcache_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A name has one type on a node. Bytes are the exception, and opening them leaves nothing behind:
// demo-node opens every name that a client asks for.
func TestOneTypeAndBytes(t *testing.T) {
	n := harness.StartNode(t, "n1", nil, nil)
	raw := harness.OpenBytes(t, n, "c")
	if _, kept := node.Of(n).Typed.Types().Load("c"); kept {
		t.Error("the node remembers a name that was only opened as bytes")
	}
	numbers := harness.Open(t, n, "c", cluster.Options[int]{})
	if _, err := cluster.NewCache(n, "c", cluster.Options[string]{}); err == nil {
		t.Error("a second type is accepted")
	}
	if err := numbers.Set(t.Context(), "k", 7); err != nil {
		t.Fatal(err)
	}
	if v, err := numbers.Get(t.Context(), "k"); v != 7 {
		t.Errorf("got %v, %v", v, err)
	}
	if b, err := raw.Get(t.Context(), "k"); string(b) != "7" {
		t.Errorf("got %q, %v", b, err)
	}
}

// verbatim is an application's codec for bytes.
type verbatim struct{}

func (verbatim) Append(dst, v []byte) ([]byte, error) { return append(dst, v...), nil }
func (verbatim) Decode(b []byte) ([]byte, error)      { return slices.Clone(b), nil }

// The node keeps one decoded form of a value for all handles, also if the value was written for another version of its type.
func TestBytesIgnoreTheDecodedFormOfAnotherType(t *testing.T) {
	n := harness.StartNode(t, "n1", nil, nil)
	users := harness.Open(t, n, "c", cluster.Options[user]{Clone: harness.Sharing[user]})
	encoded := harness.Open(t, n, "c", cluster.Options[[]byte]{Codec: verbatim{}, Clone: harness.Sharing[[]byte]})
	for key, stored := range map[string]string{
		"fitting":    `{"Name":"Ann","Roles":null}`,
		"mismatched": `{"Name":"Ann","Groups":["admin"]}`,
		"incomplete": `{"Name":"Ann"}`,
	} {
		if err := encoded.Set(t.Context(), key, []byte(stored)); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			if u, err := users.Get(t.Context(), key); (u.Name == "Ann") == (key == "mismatched") {
				t.Errorf("%s: got %v, %v", key, u, err)
			}
		}
		if b, err := encoded.Get(t.Context(), key); string(b) != stored {
			t.Errorf("%s: got %q, %v, want %q", key, b, err, stored)
		}
	}
}

type größen[T any] struct{ verbatim }

// Members compare this name, so each release must cut it in the same place.
func TestCodecNameIsCutAfter128Bytes(t *testing.T) {
	n := harness.StartNode(t, "n1", nil, nil)
	codec := größen[größen[größen[größen[größen[int]]]]]{}
	c := harness.Open(t, n, "c", cluster.Options[[]byte]{Codec: codec})
	got := node.Behind(c).Core().Namespace().Opened.Load().Codec
	if want := fmt.Sprintf("%T", codec)[:128]; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
