package registry

import (
	"sync"
	"testing"
	"unsafe"

	"github.com/peercache/peercache/cache"
)

func TestHitsAreExact(t *testing.T) {
	var h Hits
	if n := unsafe.Sizeof(stripes{}[0]); n != 128 {
		t.Errorf("a stripe has %d bytes, want 128", n)
	}
	const goroutines, each = 300, 15_000 // far more goroutines than stripes
	var wg sync.WaitGroup
	start := make(chan struct{})
	for range goroutines {
		wg.Go(func() {
			<-start // so that each has a stack of its own
			for i := range each {
				h.Add(cache.Kind(i % 3 / 2))
			}
		})
	}
	close(start)
	wg.Wait()
	if owned, near, _ := h.Sum(); owned != goroutines*each*2/3 || near != goroutines*each/3 {
		t.Errorf("%d owned and %d near hits", owned, near)
	}
}
