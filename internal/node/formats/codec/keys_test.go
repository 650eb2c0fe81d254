//go:build long

package codec

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/ring"
)

func TestPositionsFillTheirRange(t *testing.T) {
	if first, last := PositionOf(0), PositionOf(^uint64(0)); first != 0 || last != EndPosition-1 || EndPosition != 1<<48 {
		t.Errorf("positions go from %x to %x, and end at %x", first, last, EndPosition)
	}
	if p := PositionOf(1<<63 | 7); p.Slot() != 7 || p <= SlotStart(7) {
		t.Errorf("a hash of slot 7 is at %x", p)
	}
}

func TestCut(t *testing.T) {
	const last = EndPosition - 1
	half := strings.Repeat("x", MaxPageBytes/2)
	for _, c := range []struct {
		name        string
		at          []Position
		key         string
		count, kept int
		next, then  Position
	}{
		{"no keys", nil, "k", 1, 0, 9, 9},
		{"all fit", []Position{last, 0}, "k", 2, 2, EndPosition, EndPosition},
		{"the last position is left", []Position{last, 0}, "k", 1, 1, EndPosition, last},
		{"keys from Next on", []Position{9, 3, 10}, "k", 5, 1, 9, 9},
		{"one position is not split", []Position{2, 1, 2}, "k", 2, 1, 9, 2},
		{"the first position is over the count", []Position{0, 0, 0, 4}, "k", 1, 3, 9, 4},
		{"too many bytes", []Position{1, 2, 3}, half, 5, 2, 9, 3},
	} {
		p := KeyPage{Next: c.next}
		for _, at := range c.at {
			p.Keys = append(p.Keys, ListedKey{at, c.key})
		}
		if p.Cut(c.count); len(p.Keys) != c.kept || p.Next != c.then {
			t.Errorf("%s: %d keys before %x, want %d before %x", c.name, len(p.Keys), p.Next, c.kept, c.then)
		}
	}
}

// oneKey returns a request, and an answer to it with one key.
func oneKey() (ListKeys, KeysPiece) {
	at := PositionOf(ring.NewHasher("c").Hash("key"))
	return ListKeys{Cache: "c", From: at, Count: 5, Slots: []int{at.Slot(), cache.Slots - 1}},
		KeysPiece{KeyPage: KeyPage{Keys: []ListedKey{{at, "key"}}, Next: at + 1}, Digest: 7}
}

func TestListKeysIsChecked(t *testing.T) {
	want, _ := oneKey()
	for _, want.Table = range []uint64{0, 7} {
		if got, err := Decode[ListKeys](Append(nil, want)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
	for name, change := range map[string]func(*ListKeys){
		"no cache":             func(x *ListKeys) { x.Cache = "" },
		"no count":             func(x *ListKeys) { x.Count = 0 },
		"too high a count":     func(x *ListKeys) { x.Count = MaxPageKeys + 1 },
		"no slot":              func(x *ListKeys) { x.Slots = nil },
		"a slot twice":         func(x *ListKeys) { x.Slots[1] = x.Slots[0] },
		"a slot beyond":        func(x *ListKeys) { x.Slots[1] = cache.Slots },
		"From in another slot": func(x *ListKeys) { x.From = EndPosition },
	} {
		x, _ := oneKey()
		change(&x)
		if _, err := Decode[ListKeys](Append(nil, x)); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestKeysPieceIsChecked(t *testing.T) {
	x, want := oneKey()
	if got, err := DecodeKeysPiece(Append(nil, want), x); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	for name, change := range map[string]func(*ListKeys, *KeysPiece){
		"no progress":           func(x *ListKeys, p *KeysPiece) { p.Keys, p.Next = nil, x.From },
		"a step back":           func(x *ListKeys, p *KeysPiece) { p.Keys, p.Next, p.Stalled = nil, x.From-1, true },
		"beyond the end":        func(_ *ListKeys, p *KeysPiece) { p.Next = EndPosition + 1 },
		"an empty key":          func(_ *ListKeys, p *KeysPiece) { p.Keys[0].Key = "" },
		"a key before From":     func(x *ListKeys, p *KeysPiece) { x.From, p.Next = x.From+1, EndPosition },
		"a key at Next":         func(x *ListKeys, p *KeysPiece) { x.From, p.Next = x.From-1, x.From },
		"a key of another slot": func(x *ListKeys, _ *KeysPiece) { x.Slots = x.Slots[1:] },
	} {
		x, p := oneKey()
		change(&x, &p)
		if _, err := DecodeKeysPiece(Append(nil, p), x); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzDecodeKeys(f *testing.F) {
	x, p := oneKey()
	f.Add(Append(nil, x))
	f.Add(Append(nil, p))
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, err := Decode[ListKeys](b); err == nil {
			if again, err := Decode[ListKeys](Append(nil, got)); err != nil || !reflect.DeepEqual(again, got) {
				t.Errorf("%+v comes back as %+v, %v", got, again, err)
			}
		}
		if got, err := DecodeKeysPiece(b, x); err == nil && got.Next <= x.From && !got.Stalled {
			t.Errorf("a piece without progress was accepted: %+v", got)
		}
	})
}
