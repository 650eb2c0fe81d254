//go:build long

package codec

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

// handoffMessages returns messages of each kind that is packed. Their lengths differ within a kind.
func handoffMessages(seed uint64, count int) (list []protocol.Message) {
	rng, all := rand.New(rand.NewPCG(seed, 0)), testMessages()
	for len(list) < count {
		m := all[rng.IntN(len(all))]
		m.Content = nil
		m.Nonce = rng.Uint64() >> rng.IntN(64)
		m.Merged = slices.Repeat(m.Merged, rng.IntN(9))
		if Packable(&m) {
			list = append(list, m)
		}
	}
	return list
}

// pack returns what follows EntryPack.
func pack(p *Packer, list []protocol.Message) []byte {
	for i := range list {
		p.Add(&list[i], testCaches())
	}
	return p.Finish(nil)[lengthBytes+1:]
}

// The messages are compared at the end, because slots keep them while Unpack uses its memory again.
func TestEachPackHasItsMessagesWhole(t *testing.T) {
	var packer Packer
	for seed := range uint64(20) {
		sent := handoffMessages(seed, 200)
		var got []protocol.Message
		err := Unpack(pack(&packer, sent), testCaches(), func(m protocol.Message) { got = append(got, m) })
		if err != nil || len(got) != len(sent) {
			t.Fatalf("seed %d: %d of %d messages come back, and %v", seed, len(got), len(sent), err)
		}
		for i, want := range sent {
			if len(want.Merged) == 0 {
				want.Merged = nil
			}
			if !reflect.DeepEqual(got[i], want) {
				t.Fatalf("seed %d, message %d:\n got %+v\nwant %+v", seed, i, got[i], want)
			}
		}
	}
}

func TestBytesOfAPack(t *testing.T) {
	first := protocol.Message{Kind: protocol.Take, Slot: 5, Nonce: 6, Digest: 7, Clears: 8}
	second := first
	second.Nonce = 9
	want := []byte{
		1, 7, 5, 6, 0, 0, 0, 0, 0, 7, 0, 0, 7, 0, 0, 0, 0, 4, 0, 0, 0, 8, 0,
		1, 1<<3 | 1, 9, 16 << 3, 0,
	}
	if got := pack(new(Packer), []protocol.Message{first, second}); !bytes.Equal(got, want) {
		t.Errorf("the pack is %v, want %v", got, want)
	}
}

func TestKeysAndValuesAreNotPacked(t *testing.T) {
	for _, m := range testMessages() {
		if (m.Ref.Key != "" || len(m.Content) > 0) && Packable(&m) {
			t.Errorf("a %v with a key is packed", m.Kind)
		}
		if m.Kind.Fleeting() && movesSlot(m.Kind) {
			t.Errorf("a %v would share the buffer of Unpack", m.Kind)
		}
	}
}

func TestMalformedPacks(t *testing.T) {
	const take, done = byte(protocol.Take), byte(protocol.Done)
	whole := pack(new(Packer), []protocol.Message{{Kind: protocol.Take}})
	withValue := protocol.Message{Kind: protocol.Sync, Content: []protocol.Item{{Ref: cache.Ref{Key: "key"}, Version: 1}}}
	for name, rest := range map[string][]byte{
		"no end":                    whole[:len(whole)-1],
		"no fields":                 {take, endOfMessage},
		"a value":                   pack(new(Packer), []protocol.Message{withValue}),
		"new bytes are missing":     {take, 3, 'a', endOfMessage},
		"the last message is short": {take, maxSame << newBits, endOfMessage},
		"no last message":           {done, 1 << newBits, endOfMessage},
		"a kind that shares bytes":  {byte(protocol.Replicate), endOfMessage},
		"a pack in a pack":          {EntryPack, endOfMessage},
	} {
		visited := 0
		err := Unpack(slices.Concat(whole, rest), testCaches(), func(protocol.Message) { visited++ })
		if !errors.Is(err, ErrMalformed) || visited != 1 {
			t.Errorf("%s: %d messages and %v, want the first one and ErrMalformed", name, visited, err)
		}
	}
}

func FuzzSteps(f *testing.F) {
	f.Add([]byte("a longer message"), []byte("a short one"))
	f.Add(make([]byte, 2*maxSame), make([]byte, 3*maxSame))
	f.Fuzz(func(t *testing.T, last, next []byte) {
		d := NewDecoder(appendSteps(nil, last, next))
		if got := followSteps(&d, nil, last); !bytes.Equal(got, next) || d.Failed() || d.More() {
			t.Errorf("the steps give %v and %v, and leave %v", got, d.Err(), d.remaining())
		}
	})
}

func FuzzUnpack(f *testing.F) {
	f.Add(pack(new(Packer), handoffMessages(1, 12)))
	f.Fuzz(func(t *testing.T, b []byte) {
		caches := testCaches()
		_ = Unpack(b, caches, func(m protocol.Message) {
			if _, _, err := DecodeMessage(AppendMessage(nil, &m, caches)[lengthBytes:], caches); err != nil {
				t.Errorf("%+v is not understood when it is written again: %v", m, err)
			}
		})
	})
}
