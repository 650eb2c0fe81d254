//go:build long

package members

import (
	"fmt"
	"math"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/protocol"
)

// The generations of all caches fit into one frame.
func TestAllGenerationsFit(t *testing.T) {
	store, err := cache.New(cache.Config{Budget: 64 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	r := registry.New(1, hlc.New(hlc.Host{}, 1), store)
	for i := range codec.MaxCaches {
		s, err := r.Add(fmt.Appendf(nil, "%0*d", codec.MaxCacheName, i))
		if err != nil {
			t.Fatal(err)
		}
		r.Merge(protocol.Scope{Cache: s.Number}, protocol.Generation{Count: math.MaxUint64, Raiser: math.MaxUint64})
	}
	members := maxRecords * roster.MaxRecord // bytes, at most
	if size := len(codec.AppendGenerations(nil, r.List(), r)); size+members > peers.MaxFrame {
		t.Errorf("%d bytes of generations, and %d of members, into frames of %d", size, members, peers.MaxFrame)
	}
}
