//go:build long

package codec

import (
	"reflect"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

func TestFloorsOfCaches(t *testing.T) {
	floors := cache.Floors{Rest: 5, Caches: []cache.Watermark{{Cache: 0, Version: 9}, {Cache: 1, Version: 2}}}
	check := func(name string, b []byte, decode func([]byte) (cache.Floors, error)) {
		if got, err := decode(b); err != nil || !reflect.DeepEqual(got, floors) {
			t.Errorf("%s: the floors are %v, %v", name, got, err)
		}
		for end := 1; end < len(b); end++ {
			if got, err := decode(b[:end]); err == nil {
				t.Errorf("%s cut to %d bytes is accepted, with the floors %v", name, end, got)
			}
		}
	}
	for name, m := range map[string]protocol.Message{
		"grant": {Kind: protocol.Grant, Floor: floors},
		"sync":  {Kind: protocol.Sync, Floor: floors},
		"freed": {Kind: protocol.Grant, Freed: []protocol.FreedFloor{{Floor: floors}}},
	} {
		check(name, AppendMessage(nil, &m, testCaches())[lengthBytes:], func(b []byte) (cache.Floors, error) {
			got, _, err := DecodeMessage(b, testCaches())
			for _, f := range got.Freed {
				got.Floor = got.Floor.Max(f.Floor)
			}
			return got.Floor, err
		})
	}
	check("piece", AppendWith(nil, &FetchPiece{Floor: floors}, testCaches()), func(b []byte) (cache.Floors, error) {
		got, err := DecodeWith[FetchPiece](b, testCaches())
		return got.Floor, err
	})
}

func TestSkippedEntriesRaiseTheFloor(t *testing.T) {
	items := []protocol.Item{{Ref: cache.Ref{Key: "k"}, Version: 7}}
	piece, err := DecodeWith[FetchPiece](AppendWith(nil, &FetchPiece{Items: items}, testCaches()), &names{})
	if err != nil || len(piece.Items) != 0 || piece.Floor.Rest != 7 {
		t.Errorf("the piece is %+v, %v", piece, err)
	}
	b := AppendMessage(nil, &protocol.Message{Kind: protocol.Sync, Content: items}, testCaches())
	sync, _, err := DecodeMessage(b[lengthBytes:], &names{})
	if err != nil || len(sync.Content) != 0 || sync.Floor.Rest != 7 {
		t.Errorf("the sync is %+v, %v", sync, err)
	}
}
