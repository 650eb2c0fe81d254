//go:build long

package deepcopy

import (
	"database/sql"
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/values/allfields"
	"github.com/peercache/peercache/internal/node/values/jsonvalue"
)

var leaves = []any{
	"", 0, 0.5, true,
	[]byte{},
	time.Time{},
	json.RawMessage{},
	sql.NullTime{},
	struct{}{},
	level(0),
	tree{},
	&model{},
	labels{},
	pointer(nil),
	map[string]string{},
	map[string]any{},
	[]any{},
	[2]any{},
}

func randomType(r *rand.Rand, depth int) reflect.Type {
	if depth == 0 || r.IntN(5) == 0 {
		return reflect.TypeOf(leaves[r.IntN(len(leaves))])
	}
	elem := randomType(r, depth-1)
	switch r.IntN(6) {
	case 0:
		return reflect.PointerTo(elem)
	case 1:
		return reflect.SliceOf(elem)
	case 2:
		return reflect.ArrayOf(r.IntN(3), elem)
	case 3:
		return reflect.MapOf(reflect.TypeOf([]any{"", 0, level(0)}[r.IntN(3)]), elem)
	}
	return reflect.StructOf([]reflect.StructField{{Name: "A", Type: elem}, {Name: "B", Type: randomType(r, depth-1)}})
}

// checkCopy reports whether the value could be checked.
func checkCopy(t *testing.T, typ reflect.Type, plan *Plan, decode func(p any) error) bool {
	kept, again := reflect.New(typ), reflect.New(typ)
	if plan == nil || decode(kept.Interface()) != nil || decode(again.Interface()) != nil {
		return false
	}
	own := plan.Copy(kept.Elem())
	if !reflect.DeepEqual(own.Interface(), again.Interface()) || !reflect.DeepEqual(kept.Interface(), again.Interface()) {
		t.Fatalf("a copy of a %v differs from a second decoding", typ)
	}
	if sharesMemory(kept, own) {
		t.Fatalf("a copy of a %v shares memory", typ)
	}
	return true
}

func TestCopyEqualsSecondDecodingAndSharesNothing(t *testing.T) {
	const trials = 5000
	var withJSON, withAllFields int
	for seed := range uint64(trials) {
		r := rand.New(rand.NewPCG(seed, 0))
		typ := randomType(r, 4)
		p := reflect.New(typ)
		fill(r, p.Elem(), 0)

		j := jsonvalue.For(typ)
		text, err := j.Marshal(p.Elem().Interface(), 1<<24)
		if err == nil && checkCopy(t, typ, For(typ, j.IsForeign), func(p any) error { _, err := j.Read(text, p); return err }) {
			withJSON++
		}
		all := allfields.New()
		b, err := all.Append(nil, p.Interface(), 1<<24)
		if err == nil && checkCopy(t, typ, For(typ, all.IsForeign), func(p any) error { _, _, err := all.Read(b, p); return err }) {
			withAllFields++
		}
	}
	t.Logf("checked %d values of JSON, and %d of AllFields", withJSON, withAllFields)
	if min(withJSON, withAllFields) < trials/4 {
		t.Error("too few values were checked")
	}
}
