//go:build long

package calls

import (
	"bytes"
	"encoding/gob"
	"encoding/json/jsontext"
	"reflect"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// gobCodec stands for an application's own codec.
type gobCodec[V any] struct{}

func (gobCodec[V]) Append(dst []byte, v V) ([]byte, error) {
	b := bytes.NewBuffer(dst)
	err := gob.NewEncoder(b).Encode(v)
	return b.Bytes(), err
}

func (gobCodec[V]) Decode(b []byte) (v V, err error) {
	err = gob.NewDecoder(bytes.NewReader(b)).Decode(&v)
	return v, err
}

func codecNamed[V any](name string) cluster.Codec[V] {
	return map[string]cluster.Codec[V]{"JSON": cluster.JSON[V](), "AllFields": cluster.AllFields[V](), "gob": gobCodec[V]{}}[name]
}

// updateAfterDeploy stores a value with one release, and updates it with a release whose type is Next. It does so at the
// key's owner and elsewhere. Unless the update is refused and leaves the value alone, it must start from zero.
func updateAfterDeploy[Next, Old any](t *testing.T, stored Old, oldCodec, nextCodec string, isRefused bool) {
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx, nodes := t.Context(), harness.StartNodes(t, 2, nil)
		old := harness.Open(t, nodes[0], "carts", cluster.Options[Old]{Codec: codecNamed[Old](oldCodec)})
		next := harness.Open(t, nodes[1], "carts", cluster.Options[Next]{Codec: codecNamed[Next](nextCodec)})
		create := func(v Next, found bool) (Next, error) {
			if found {
				t.Errorf("Update has found %v", v)
			}
			return v, nil
		}
		for _, isOwned := range []bool{true, false} {
			key := harness.OwnedKey(nodes[1], "carts", isOwned)
			if err := old.Set(ctx, key, stored); err != nil {
				t.Fatal(err)
			}
			if v, err := next.Get(ctx, key); !cluster.IsMiss(err) {
				t.Errorf("Get returns %v, %v, want a miss", v, err)
			}
			if isRefused {
				_, errUpdate := next.Update(ctx, key, create)
				errEdit := next.Edit(ctx, key, func(*cluster.Entry[Next]) (bool, error) { return true, nil })
				for _, err := range []error{errUpdate, errEdit} {
					if err == nil || cluster.IsMiss(err) || !strings.Contains(err.Error(), "changed its type") || strings.Contains(err.Error(), "secret") {
						t.Errorf("%T with codec %q: got %v, want an error that names the cause and no value", stored, nextCodec, err)
					}
				}
				if v, err := old.Get(ctx, key); !reflect.DeepEqual(v, stored) {
					t.Errorf("the old release reads %v, %v", v, err)
				}
				if err := next.Delete(ctx, key); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := next.Update(ctx, key, create); err != nil {
				t.Errorf("%T with codec %q: %v", stored, nextCodec, err)
			}
		}
	})
}

func TestUpdateKeepsAValueWithARetypedField(t *testing.T) {
	type line[Price any] struct {
		Name  string
		Price Price
	}
	type cart[Price any] struct{ Lines []line[Price] }
	tea := line[string]{"tea", "secret"}
	for _, codec := range []string{"", "JSON", "AllFields", "gob"} {
		updateAfterDeploy[line[int]](t, tea, codec, codec, true)
		updateAfterDeploy[cart[int]](t, cart[string]{[]line[string]{tea}}, codec, codec, true)
		updateAfterDeploy[[]line[int]](t, []line[string]{tea}, codec, codec, true)
		updateAfterDeploy[[]line[int]](t, []string{"secret"}, codec, codec, true)
	}
}

func TestUpdateReplacesAValueWithoutFieldsOrOfTheOtherCodec(t *testing.T) {
	updateAfterDeploy[int](t, 1.5, "", "", false)
	updateAfterDeploy[priceV1](t, priceV1{"tea", "1"}, "JSON", "AllFields", false)
	updateAfterDeploy[priceV1](t, priceV1{"tea", "1"}, "AllFields", "JSON", false)
}

// updateCart lets one release edit the cart, and returns the result.
func updateCart[V any](t *harness.Bubble, n *cluster.Node, edit func(*V)) V {
	t.Helper()
	v, err := harness.Open(t, n, "carts", cluster.Options[V]{}).Update(t.Context(), "ada", func(v V, _ bool) (V, error) {
		edit(&v)
		return v, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// The guide's first way to keep a new field: the release that sets it never runs beside one that lacks it.
func TestNewFieldThatIsSetOneDeployLater(t *testing.T) {
	type without struct{ Items int }
	type with struct {
		Items  int
		Coupon string
	}
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 3, nil)
		lacks, declares, sets := nodes[0], nodes[1], nodes[2]
		updateCart(t, lacks, func(c *without) { c.Items++ })
		updateCart(t, declares, func(c *with) { c.Items++ })
		updateCart(t, lacks, func(c *without) { c.Items++ })

		updateCart(t, sets, func(c *with) { c.Coupon = "spring" })
		if got := updateCart(t, declares, func(c *with) { c.Items++ }); got != (with{4, "spring"}) {
			t.Errorf("after two deploys, the cart is %+v", got)
		}

		updateCart(t, lacks, func(c *without) { c.Items++ })
		if got := updateCart(t, sets, func(*with) {}); got != (with{Items: 5}) {
			t.Errorf("the cart is %+v, although the guide says that a release without the field erases it", got)
		}
	})
}

// The guide's second way: unknown fields travel with their struct, also when that is edited or moved.
func TestNewFieldInAnEmbeddedRest(t *testing.T) {
	type oldLine struct {
		Name  string
		Count int
		Rest  jsontext.Value `json:",embed"`
	}
	type oldCart struct {
		Lines []oldLine
		Rest  jsontext.Value `json:",embed"`
	}
	type line struct {
		Name     string
		Count    int
		GiftNote string
		Rest     jsontext.Value `json:",embed"`
	}
	type cart struct {
		Lines  []line
		Coupon string
		Rest   jsontext.Value `json:",embed"`
	}
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 2, nil)
		updateCart(t, nodes[1], func(c *cart) {
			*c = cart{Lines: []line{{Name: "tea", GiftNote: "for Bob"}, {Name: "jam", GiftNote: "for Eve"}}, Coupon: "spring"}
		})
		updateCart(t, nodes[0], func(c *oldCart) {
			c.Lines = append(c.Lines[1:], oldLine{Name: "rye"})
			c.Lines[0].Count = 2
		})
		want := cart{Lines: []line{{Name: "jam", Count: 2, GiftNote: "for Eve"}, {Name: "rye"}}, Coupon: "spring"}
		if got := updateCart(t, nodes[1], func(*cart) {}); !reflect.DeepEqual(got, want) {
			t.Errorf("the cart is %+v, want %+v", got, want)
		}

		updateCart(t, nodes[0], func(c *oldCart) { c.Rest = nil })
		want.Coupon = ""
		if got := updateCart(t, nodes[1], func(*cart) {}); !reflect.DeepEqual(got, want) {
			t.Errorf("with Rest set to nil, the cart is %+v, want %+v", got, want)
		}
	})
}
