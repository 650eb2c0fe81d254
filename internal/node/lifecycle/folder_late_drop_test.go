package lifecycle

import (
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/authority"
	"github.com/peercache/peercache/internal/node/datadir"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/ring"
	"github.com/peercache/peercache/internal/protocol"
)

// The store is empty, as if it had evicted the entries that the readers still have.
func TestDropOfRestoredEntriesCancelsExtensions(t *testing.T) {
	store, err := cache.New(cache.Config{Budget: 64 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	for name, rs := range map[string]*Restarts{
		"before the stop": {ledger: datadir.Ledger{DropUpTo: 1}},
		"missed":          {missed: []*datadir.Missed{{}}},
	} {
		rs.Config = &Config{Store: store, Leases: new(authority.Leases), Members: members.New(members.Config{ID: 1, Rings: new(ring.Recent)})}
		extensions, readers := &rs.Leases.Extensions, []protocol.Member{2, 3}
		for _, reader := range readers {
			extensions.Give(reader, 0)
		}
		rs.dropDoubted()
		rs.dropDoubted() // has nothing more to drop
		for _, reader := range readers {
			if epoch := extensions.Give(reader, 0); epoch != 1 {
				t.Errorf("%s: reader %d gets epoch %d, want 1", name, reader, epoch)
			}
		}
	}
}
