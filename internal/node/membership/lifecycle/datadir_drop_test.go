//go:build long

package lifecycle

import (
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/membership/restart"
	"github.com/peercache/peercache/internal/node/state/authority"
	"github.com/peercache/peercache/internal/node/state/datadir"
	"github.com/peercache/peercache/internal/protocol"
)

// The store is empty, as if it had evicted the entries that the readers still have.
func TestDropOfRestoredEntriesCancelsExtensions(t *testing.T) {
	store, err := cache.New(cache.Config{Budget: 64 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	for name, effects := range map[string]restart.Effects{
		"before the stop": {DropUpTo: 1},
		"missed":          {Missed: []*datadir.Missed{{}}},
	} {
		rs := &Restarts{cfg: &Config{Store: store, Clock: hlc.New(hlc.Host{}, 1), Extensions: new(authority.Extensions)}}
		extensions, readers := rs.cfg.Extensions, []protocol.Member{2, 3}
		for _, reader := range readers {
			extensions.Give(reader, 0)
		}
		rs.carryOut(effects)
		rs.carryOut(restart.Effects{}) // has nothing more to drop
		for _, reader := range readers {
			if epoch := extensions.Give(reader, 0); epoch != 1 {
				t.Errorf("%s: reader %d gets epoch %d, want 1", name, reader, epoch)
			}
		}
	}
}
