//go:build long

package defaults

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"reflect"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestKeyOfAMapComesBackOrIsRefused(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		wantUnchanged(t, n, map[any]bool{int64(7): true}, "key")
		wantUnchanged(t, n, map[any]bool{1: true, "1": false}, "key")
		wantUnchanged(t, n, map[any]bool{"7": true}, "")
	})
}

func TestEmbeddedNameReplacesNoField(t *testing.T) {
	type withMap struct {
		Role  string
		Extra map[string]string `json:",embed"`
	}
	type withText struct {
		Role  string
		Extra jsontext.Value `json:",embed"`
	}
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		wantRefused[withMap](t, n, "Extra")
		lossy := harness.Open(t, n, "lossy", cluster.Options[withMap]{Codec: cluster.JSON[withMap]()})
		must(t, lossy.Set(t.Context(), "k", withMap{"viewer", map[string]string{"Team": "a"}}))
		wantError(t, lossy.Set(t.Context(), "k", withMap{"viewer", map[string]string{"Role": "admin"}}), "Extra", "Role")

		wantUnchanged(t, n, withText{"viewer", jsontext.Value(`{"Team":"a"}`)}, "")
		wantUnchanged(t, n, withText{"viewer", jsontext.Value(`{"role":"secret"}`)}, "Extra")
	})
}

type streamedCents struct{ n int }

func (c streamedCents) MarshalJSONTo(e *jsontext.Encoder) error { return json.MarshalEncode(e, c.n) }

func (c *streamedCents) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return json.UnmarshalDecode(d, &c.n)
}

type appendedCode struct{ text string }

func (c appendedCode) AppendText(b []byte) ([]byte, error) { return append(b, c.text...), nil }

func (c *appendedCode) UnmarshalText(b []byte) error {
	c.text = string(b)
	return nil
}

func wantOneQuery[Part any](t *harness.Bubble, n *cluster.Node, part Part) {
	t.Helper()
	type row struct {
		ID   int
		Part Part
	}
	want := row{1, part}
	c, err := cluster.NewLoadingCache(n, reflect.TypeFor[Part]().String(), cluster.Options[row]{
		Load: func(context.Context, string) (row, error) { return want, nil },
	})
	must(t, err)
	for range 20 {
		if got, err := c.Get(t.Context(), "k"); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, %v, want %+v", got, err, want)
		}
	}
	if queries := c.Stats().Loads; queries != 1 {
		t.Errorf("20 reads of a row with a %T make %d queries", part, queries)
	}
}

func TestLoadedRowWithNewerMarshalersIsStored(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		wantOneQuery(t, n, streamedCents{7})
		wantOneQuery(t, n, appendedCode{"EUR"})
	})
}
