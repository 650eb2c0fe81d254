package allfields

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"
	"time"
)

type product struct {
	ID, Price   int64
	Name        string
	Description *string
	Labels      []string
	Editor      role
	InStock     bool
	Created     time.Time
}

// catalogue takes about 1 MB.
func catalogue() []product {
	list := make([]product, 7000)
	for i := range list {
		list[i] = product{int64(i), 1999, fmt.Sprint("product ", i), pointerTo("made of wood"), []string{"new", "sale"}, admin, true, noon}
	}
	return list
}

func BenchmarkList(b *testing.B) {
	coder, list := New(), catalogue()
	stored := encode(b, list)
	asJSON, _ := json.Marshal(list)
	run := func(name string, step func() (any, error)) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := step(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
	run("encode", func() (any, error) { return coder.Append(nil, &list, math.MaxInt) })
	run("encodeJSON", func() (any, error) { return json.Marshal(list) })
	run("decode", func() (any, error) {
		missing, _, err := coder.Read(stored, new([]product))
		return missing, err
	})
	run("decodeJSON", func() (any, error) { return nil, json.Unmarshal(asJSON, new([]product)) })
}

func TestAllocationsAreNearThoseOfJSON(t *testing.T) {
	coder, list := New(), catalogue()[:500]
	ours := testing.AllocsPerRun(3, func() {
		b, _ := coder.Append(nil, &list, math.MaxInt)
		_, _, _ = coder.Read(b, new([]product))
	})
	theirs := testing.AllocsPerRun(3, func() {
		b, _ := json.Marshal(list)
		_ = json.Unmarshal(b, new([]product))
	})
	if ours > 2*theirs {
		t.Errorf("%v allocations, and JSON has %v", ours, theirs)
	}
}
