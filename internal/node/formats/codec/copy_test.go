//go:build long

package codec

import (
	"errors"
	"math"
	"reflect"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/protocol"
)

func TestCopiesThereAndBack(t *testing.T) {
	caches := testCaches()
	ref := cache.Ref{Hash: ring.NewHasher("sessions").Hash("key"), Cache: 1, Key: "key"}
	items := []protocol.Item{{Ref: ref, Value: []byte("value"), Version: 5}}

	ask := Copy{From: 7, Slots: []int{1, cache.Slots - 1}}
	if got, err := Decode[Copy](Append(nil, ask)); err != nil || !reflect.DeepEqual(got, ask) {
		t.Errorf("%+v, %v", got, err)
	}
	piece := CopyPiece{Done: 1, Next: 9, Items: items}
	b := AppendWith(nil, &piece, caches)
	if got, err := DecodeCopyPiece(b, ask, caches); err != nil || !reflect.DeepEqual(got, piece) {
		t.Errorf("%+v, %v", got, err)
	}

	fetch := Fetch{Slot: 3, From: 7, Term: protocol.Term{Count: 4, Raiser: 5}, Clears: 1 << 63, Have: []EntryID{IDOf(1, 2, false), IDOf(1, 2, true)}}
	if got, err := Decode[Fetch](Append(nil, fetch)); err != nil || !reflect.DeepEqual(got, fetch) {
		t.Errorf("%+v, %v", got, err)
	}
	more := FetchPiece{
		Last: true, Next: 1, Floor: cache.Floors{Rest: 2}, Deletions: []cache.Watermark{{Cache: 1, Version: 3}}, Gone: fetch.Have, Items: items,
		Generations: []protocol.ScopeGeneration{{Scope: protocol.Scope{Cache: 1}, Generation: protocol.Generation{Count: 3, Raiser: 9}}, {Scope: protocol.Scope{Cache: cache.AnyCache, Tag: 77}, Generation: protocol.Generation{Count: 4}}},
	}
	if got, err := DecodeWith[FetchPiece](AppendWith(nil, &more, caches), caches); err != nil || !reflect.DeepEqual(got, more) {
		t.Errorf("%+v, %v", got, err)
	}
}

// A copy ends, whatever the other node answers: each piece must bring it further.
func TestCopiesGoOn(t *testing.T) {
	caches := testCaches()
	ask := Copy{From: 7, Slots: []int{1, 2}}
	for _, p := range []CopyPiece{{Done: 3}, {Done: 0, Next: 7}} {
		if _, err := DecodeCopyPiece(AppendWith(nil, &p, caches), ask, caches); !errors.Is(err, ErrMalformed) {
			t.Errorf("%+v: %v", p, err)
		}
	}
}

// A floor never falls, and every write needs a version above it.
func TestFetchPieceWithImplausibleVersion(t *testing.T) {
	caches := testCaches()
	for _, p := range []FetchPiece{{Floor: cache.Floors{Rest: math.MaxUint64}}, {Deletions: []cache.Watermark{{Version: math.MaxUint64}}}} {
		if _, err := DecodeWith[FetchPiece](AppendWith(nil, &p, caches), caches); !errors.Is(err, ErrMalformed) {
			t.Errorf("%+v: %v", p, err)
		}
	}
}
