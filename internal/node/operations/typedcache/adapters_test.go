//go:build long

package typedcache_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// The core holds a V or a *V, by the kind of V and by the codec. Each call must return the value itself.
func TestEachKindOfValueComesBack(t *testing.T) {
	n := harness.StartNode(t, "solo", nil, nil)
	ann := user{"Ann", []string{"admin"}}
	comesBack(t, n, ann)
	comesBack(t, n, &ann)
	comesBack(t, n, (*user)(nil))
	comesBack[any](t, n, "text")
	comesBack[any](t, n, nil)
	comesBack(t, n, map[string]int{"a": 1})
	comesBack(t, n, "text")
	comesBack(t, n, []byte("bytes"))
	comesBack(t, n, "")
	comesBack(t, n, struct{}{})
	type text string
	type bytes []byte
	comesBack(t, n, text("text"))
	comesBack(t, n, bytes("bytes"))
	comesBack(t, n, bytes(nil))
}

func comesBack[V any](t *testing.T, n *cluster.Node, want V) {
	ctx := context.Background()
	for i, codec := range []cluster.Codec[V]{nil, cluster.AllFields[V](), jsonCodec[V]{}} {
		name := fmt.Sprintf("%v %T %t %d", reflect.TypeFor[V](), want, reflect.ValueOf(&want).Elem().IsZero(), i)
		check := func(call string, got V, err error) {
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s: %s has %#v and %v, want %#v", name, call, got, err, want)
			}
		}
		c := harness.Open(t, n, name, cluster.Options[V]{
			Codec:   codec,
			Load:    func(context.Context, string) (V, error) { return want, nil },
			Weigher: func(v V) int64 { check("Weigher", v, nil); return 1 },
			Tags:    func(_ string, v V) []string { check("Tags", v, nil); return nil },
		})
		check("Set", want, c.Set(ctx, "set", want))
		for _, key := range []string{"set", "set", "loaded", "loaded"} { // the second read finds a decoded value
			v, err := c.Get(ctx, key)
			check("Get", v, err)
			item, err := c.Read(ctx, key)
			check("Read", item.Value, err)
			values, err := c.GetMany(ctx, []string{key})
			check("GetMany", values[key], err)
		}
		v, err := c.Update(ctx, "set", func(old V, _ bool) (V, error) { return old, nil })
		check("Update", v, err)
		err = c.Edit(ctx, "set", func(e *cluster.Entry[V]) (bool, error) {
			v = e.Value
			return true, nil
		})
		check("Edit", v, err)
	}
}

// The decoded value of the first handle has the type of a pointer to a value of the second.
func TestBytesWithACodecBesidePointersToBytes(t *testing.T) {
	n, ctx := harness.StartNode(t, "solo", nil, nil), context.Background()
	pointers := harness.Open(t, n, "c", cluster.Options[*[]byte]{})
	encoded := harness.Open(t, n, "c", cluster.Options[[]byte]{Codec: verbatim{}})
	for want, value := range map[string]*[]byte{`"YQ=="`: {'a'}, "null": nil} {
		if err := pointers.Set(ctx, "k", value); err != nil {
			t.Fatal(err)
		}
		for range 3 { // the node keeps the decoded value of a key that is read often
			if _, err := pointers.Get(ctx, "k"); err != nil {
				t.Fatal(err)
			}
		}
		got, err := encoded.Get(ctx, "k")
		item, itemErr := encoded.Read(ctx, "k")
		if string(got) != want || string(item.Value) != want {
			t.Errorf("Get has %q, %v, and Read has %q, %v; want %q", got, err, item.Value, itemErr, want)
		}
	}
}

const application = `package application

import "github.com/peercache/peercache/cluster"

func Open(n *cluster.Node) {
%s}
`

// machineCode returns the bytes of machine code in a package that has caches of so many types of values.
func machineCode(t *testing.T, types int) (sum int) {
	var calls string
	for i := range types {
		calls += fmt.Sprintf("cluster.NewCache(n, \"c\", cluster.Options[struct{ Name%d string }]{})\n", i)
	}
	archive := filepath.Join(t.TempDir(), "application")
	if err := os.WriteFile(archive+".go", fmt.Appendf(nil, application, calls), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-o", archive, archive+".go").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	symbols, err := exec.Command("go", "tool", "nm", "-size", archive).Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(symbols)) {
		var address, kind string
		var size int
		if _, err := fmt.Sscan(line, &address, &size, &kind); err == nil && kind == "T" {
			sum += size
		}
	}
	return sum
}

func TestTypeOfValueAddsLittleToAPackage(t *testing.T) {
	slow.Programs(t)
	for types, limit := range map[int]int{1: 200_000, 10: 800_000} {
		size := machineCode(t, types)
		t.Logf("%d types take %d bytes", types, size)
		if size == 0 || size > limit {
			t.Errorf("want some, and at most %d", limit)
		}
	}
}
