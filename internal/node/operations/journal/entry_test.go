//go:build long

package journal

import (
	"encoding/hex"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"
)

// Replicas of different versions share these names and bytes.
func TestFormatStays(t *testing.T) {
	n := Names("products")
	if got := []Name{n.All(), n.Key("7"), n.Tag("7"), n.AnyTag()}; !slices.Equal(got, []Name{0xc119d30658d32e4e, 0xebafab4958dc0cb4, 0x694bf0d017c2dce9, 0xdebdc3f68fdfb129}) {
		t.Errorf("the names are %#x", got)
	}
	running := []change{{id: 4, lifetime: 10 * time.Second, caches: []Name{5}, names: []Name{6, 7}}}
	const stored = "0000000000000001" + "0000000000000002" + "0000000000000003" + "0000000000000001" +
		"0000000000000004" + "0000271000010002" + "0000000000000005" + "0000000000000006" + "0000000000000007" +
		"0000000000000008" + "0000000000000001" + "0000000000000009"
	value, _ := hex.DecodeString(stored)
	e, err := decodeEntry(value)
	if err != nil || !reflect.DeepEqual(e.running, running) {
		t.Fatalf("got %+v, %v", e, err)
	}
	const from, to = 3 * wordBytes, 9 * wordBytes // the count and the running change
	got := e.encode()
	if len(got) != to+2*wordBytes || !slices.Equal(got[from:to], value[from:to]) || !slices.Equal(got[to+wordBytes:], make([]byte, wordBytes)) {
		t.Errorf("the entry is %x, want the running change of %s and an empty ended one", got, stored)
	}
}

func FuzzDecodeEntry(f *testing.F) {
	var e entry
	e.begin(change{id: 1, lifetime: time.Second, caches: []Name{2}, names: []Name{3}}, maxWords)
	f.Add(e.encode())
	f.Add(e.encode()[:56])
	f.Add([]byte("not a journal"))
	f.Fuzz(func(t *testing.T, value []byte) {
		e, err := decodeEntry(value)
		if err != nil {
			return
		}
		if again, err := decodeEntry(e.encode()); err != nil || !reflect.DeepEqual(again, e) {
			t.Errorf("%+v becomes %+v, %v", e, again, err)
		}
	})
}

// However changes widen and are joined, the entry fits its room, and names all that is running.
func TestEntryStaysSmallAndComplete(t *testing.T) {
	for _, room := range []int{128, maxWords} {
		r, e := rand.New(rand.NewPCG(1, 2)), entry{}
		var running []change
		for id := range uint64(1500) {
			cache := Name(1 + r.IntN(1+int(id)/10))
			c := change{id: id, lifetime: time.Duration(1+r.IntN(9)) * time.Second, caches: []Name{cache}}
			for range 1 << r.IntN(11) {
				c.names = append(c.names, Name(r.Uint64()))
			}
			e.begin(c, room)
			if r.IntN(2) == 0 {
				c.lifetime = 0
				e.apply(c, room)
			} else {
				running = append(running, c)
			}
			if words := len(e.encode()) / wordBytes; words > room {
				t.Fatalf("the entry has %d words, and room for %d", words, room)
			}
		}
		for _, c := range running {
			covers := func(held change) bool {
				names := func(name Name) bool { return slices.Contains(held.names, name) }
				return held.lifetime >= c.lifetime && (names(everything) || names(c.caches[0]) || names(c.names[0]))
			}
			if !slices.ContainsFunc(e.running, covers) {
				t.Fatalf("with room for %d words, change %d is lost", room, c.id)
			}
		}
	}
}
