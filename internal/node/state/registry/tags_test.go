package registry

import (
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/protocol"
)

func TestDigestIsThatOfProtocol50(t *testing.T) {
	store, err := cache.New(cache.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	r := New(1, hlc.New(hlc.Host{}, 1), store)
	for _, x := range []cache.Tag{{Hash: 7, Version: 3}, {Hash: 8, Version: 4}, {Hash: 7, Version: 5}} {
		r.Merge(protocol.Scope{Cache: cache.AnyCache, Tag: x.Hash}, protocol.Generation{Count: x.Version})
	}
	if got, want := r.Digest(), ring.Mix(7^ring.Mix(5))+ring.Mix(8^ring.Mix(4)); got != want {
		t.Errorf("the digest is %x, want %x", got, want)
	}
}
