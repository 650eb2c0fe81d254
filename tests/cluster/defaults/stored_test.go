//go:build long

package defaults

import (
	"context"
	"reflect"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

type (
	storedLine struct {
		SKU   string
		Cents int64
	}
	storedOrder struct {
		ID      int64
		Created time.Time
		Coupon  *string `json:"coupon,omitempty"`
		Lines   []storedLine
		Extra   map[string]any
		Raw     []byte
		Link    *struct{ Host string }
	}
)

// v0.13.0 has stored these bytes. Its loaders append white space to JSON.
const (
	orderAsJSON = `{"ID":9007199254740993,"Created":"2023-11-14T22:13:20.000000005Z","coupon":"\u003cé\u003e",` +
		`"Lines":[{"SKU":"tea","Cents":1290},{"SKU":"cup","Cents":0}],"Extra":{"list":[true,null,0.1],"n":1152921504606846977},"Raw":"AP8=","Link":null}`
	loadedOrderAsJSON = orderAsJSON + "\n\t\n\r \n\r\t"
	orderAsAllFields  = "\xc1\x01\x87\xa2ID\xd3\x00 \x00\x00\x00\x00\x00\x01\xa7Created\x93\x04\xd2 \xd6<\xba\xc4\x10\x00\x00\x00\x00eS\xf1\x00\x00\x00\x00\x05\x80\x00\x00\x00" +
		"\xa6Coupon\x92\x00\xa4<é>\xa5Lines\x93\x01\x82\xa3SKU\xa3tea\xa5Cents\xd1\x05\n\x82\xa3SKU\xa3cup\xa5Cents\x00" +
		"\xa5Extra\x95\x02\xa1n\x93\x03\a\xd3\x10\x00\x00\x00\x00\x00\x00\x01\xa4list\x93\x03\x13\x94\x01\x93\x03\x00\xc3\xc0\x93\x03\x0e\xcb?\xb9\x99\x99\x99\x99\x99\x9a" +
		"\xa3Raw\xc4\x02\x00\xff\xa4Link\xc0"
	tenantAsJSON       = `{"Name":"shop\ufffd"}`
	loadedTenantAsJSON = tenantAsJSON + "\t\n\n  \t\t\t"
	tenantAsAllFields  = "\xc1\x01\x82\xa4Name\xa5shop\xff\xa9Suspended\xc3"
)

// wantWhole puts bytes into a cache. Handles with and without a loader must read them whole, and be able to write them back.
func wantWhole[V any](t *harness.Bubble, nodes []*cluster.Node, codec cluster.Codec[V], stored string, want V) {
	t.Helper()
	ctx, name := t.Context(), reflect.TypeFor[V]().String()+stored[:1]
	load := func(context.Context, string) (v V, err error) { return v, errDeclined }
	raw := harness.OpenBytes(t, nodes[0], name)
	for i, o := range []cluster.Options[V]{{Codec: codec}, {Codec: codec, Load: load}} {
		must(t, raw.Set(ctx, "k", []byte(stored)))
		c := harness.Open(t, nodes[i], name, o)
		for _, step := range []string{"as it was stored", "after an Update"} {
			if got, err := c.Get(ctx, "k"); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%q, %s: got %+v, %v", stored, step, got, err)
			}
			must(t, errorOf(c.Update(ctx, "k", func(old V, _ bool) (V, error) { return old, nil })))
		}
	}
}

func TestValuesOfTheLastReleaseAreReadWhole(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes, coupon := harness.StartNodes(t, 2, nil), "<é>"
		order := storedOrder{
			ID: 1<<53 + 1, Created: time.Unix(1_700_000_000, 5).UTC(), Coupon: &coupon, Lines: []storedLine{{"tea", 1290}, {"cup", 0}},
			Extra: map[string]any{"n": int64(1<<60 + 1), "list": []any{true, nil, 0.1}}, Raw: []byte{0, 0xff},
		}
		wantWhole(t, nodes, nil, orderAsJSON, order)
		wantWhole(t, nodes, nil, loadedOrderAsJSON, order)
		wantWhole(t, nodes, cluster.AllFields[storedOrder](), orderAsAllFields, order)
		wantWhole(t, nodes, cluster.JSON[tenant](), tenantAsJSON, tenant{Name: "shop\ufffd"})
		wantWhole(t, nodes, cluster.JSON[tenant](), loadedTenantAsJSON, tenant{Name: "shop\ufffd"})
		wantWhole(t, nodes, cluster.AllFields[tenant](), tenantAsAllFields, tenant{"shop\xff", true})
	})
}
