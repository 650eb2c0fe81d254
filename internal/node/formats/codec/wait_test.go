//go:build long

package codec

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

// The removals and the tags are optional, and follow the other fields.
func TestWaitWithRemovals(t *testing.T) {
	w := Wait{ID: 1, Cache: "c", Key: "k", For: time.Second}
	older := Append(nil, w)
	w.Removals = Removals{Watched: true, Last: 7, Generation: 9}
	for _, w.Tags = range [][]uint64{nil, {3, 1 << 63}} {
		b := Append(nil, w)
		if got, err := Decode[Wait](b); !reflect.DeepEqual(got, w) || err != nil || !strings.HasPrefix(string(b), string(older)) {
			t.Errorf("%+v becomes %x, and comes back as %+v, %v", w, b, got, err)
		}
		older = b
	}
}

func TestWait(t *testing.T) {
	for _, w := range []Wait{{ID: 1 << 63, Cache: "c", Key: "k", Version: 7, For: time.Second}, {Step: WaitRefused, ID: 3}} {
		b := Append(nil, w)
		if got, err := Decode[Wait](b); !reflect.DeepEqual(got, w) || err != nil {
			t.Errorf("%+v comes back as %+v, %v", w, got, err)
		}
		for end := range b {
			if _, err := Decode[Wait](b[:end]); err == nil {
				t.Errorf("the first %d bytes of %+v are accepted", end, w)
			}
		}
	}
	for _, w := range []Wait{{Step: WaitRefused + 1}, {Step: -1}, {Cache: "c"}, {Key: "k"}, {Cache: "c", Key: strings.Repeat("k", MaxKey+1)}} {
		if _, err := Decode[Wait](Append(nil, w)); err == nil {
			t.Errorf("step %d with a name of %d bytes and a key of %d is accepted", w.Step, len(w.Cache), len(w.Key))
		}
	}
}
