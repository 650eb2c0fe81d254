package application

import (
	"testing"

	"github.com/peercache/peercache/bench/internal/product"
)

func TestValuesHaveTheirSize(t *testing.T) {
	for _, v := range []Values{{Size: 100}, {Size: 400, Typed: true}} {
		encoded, err := v.Encoded(Key(7))
		if err != nil || len(encoded) != v.Size {
			t.Errorf("%+v has %d bytes, and the error %v", v, len(encoded), err)
		}
	}
}

func TestEachCacheCountsWhatItCanRead(t *testing.T) {
	for _, name := range []string{product.Peercache, Otter, Fastcache} {
		for _, v := range []Values{{Size: 100}, {Size: 400, Typed: true}} {
			s, err := openStore(Start{Cache: name, Memory: 32 << 20, Values: v})
			if err != nil {
				t.Fatal(err)
			}
			if s.close != nil {
				t.Cleanup(s.close)
			}
			if err := s.set(Key(1), v.Size); err != nil {
				t.Fatal(err)
			}
			for number := range 3 {
				if found, err := s.get(Key(number)); err != nil || found != (number == 1) {
					t.Errorf("%s, %+v: key %d is found: %v, with the error %v", name, v, number, found, err)
				}
			}
			if got := s.count(3); got != 1 {
				t.Errorf("%s, %+v: %d entries after one write", name, v, got)
			}
		}
	}
}
