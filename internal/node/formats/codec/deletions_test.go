//go:build long

package codec

import (
	"reflect"
	"testing"

	"github.com/peercache/peercache/cache"
)

func FuzzDecodeTags(f *testing.F) {
	want := Tags{Compare: true, DropUpTo: 5, List: []cache.CacheTag{
		{Cache: 1, Tag: cache.Tag{Hash: 7, Version: 8}},
		{Cache: cache.AnyCache, Tag: cache.Tag{Hash: 9, Version: 1}},
		{Cache: 1, Tag: cache.Tag{Hash: cache.AllTags, Version: 2}},
	}}
	b := AppendWith(nil, &want, testCaches())
	if got, err := DecodeWith[Tags](b, testCaches()); err != nil || !reflect.DeepEqual(got, want) {
		f.Errorf("%+v, %v", got, err)
	}
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, _ := DecodeWith[Tags](b, testCaches()); len(got.List) > len(b)/10 {
			t.Errorf("%d tags from %d bytes", len(got.List), len(b))
		}
	})
}
