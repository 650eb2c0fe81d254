//go:build unix

package outbox_test

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/outbox"
)

// openLocal opens a local cache of the price, and returns a read of one key in it.
func openLocal[K comparable](db *database, node *cluster.Node, name string, key K, options local.Options[K, string]) (outbox.Cache, func() (string, uint64)) {
	if options.Load == nil {
		options.Load = func(ctx context.Context, _ K) (string, error) { return db.loadPrice(ctx, "") }
	}
	cache, err := local.New(node, name, options)
	must(db.t, err)
	return cache.ByText(), func() (string, uint64) {
		price, err := cache.Get(db.t.Context(), key)
		must(db.t, err)
		return price, cache.Stats().Loads
	}
}

func (d *database) loadPrice(ctx context.Context, _ string) (price string, err error) {
	err = d.QueryRowContext(ctx, `SELECT price FROM orders WHERE id = -7`).Scan(&price)
	return price, err
}

// The triggers' text of a key is that of package local. Only a change of the row ends its values.
func testLocalCaches(db *database) {
	type orderKey struct {
		TenantID uuid.UUID
		Label    string
		ID       int64
	}
	tenant, label := uuid.MustParse("A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"), `Ü:\:'`
	db.run(`CREATE TABLE orders (id bigint, tenant_id uuid, label text, price int); INSERT INTO orders VALUES (8, gen_random_uuid(), 'other', 0)`)
	db.run(`INSERT INTO orders VALUES (-7, $1, $2, 0)`, tenant, label)
	config := outbox.Config{Rules: []outbox.Rule{
		{Table: "orders", Key: "id", Cache: "integer"},
		{Table: "orders", Key: "tenant_id", Cache: "uuid"},
		{Table: "orders", Key: "label", Cache: "string"},
		{Table: "orders", KeyColumns: "tenant_id, id, label", Cache: "struct"},
		{Table: "orders", Tag: "id", Prefix: "order:", Cache: "tagged"},
		{Table: "orders", Key: "id", Cache: "nested"},
		{Table: "orders", Key: "id", Cache: "shared"},
	}}
	db.migrate(config)

	var follower *outbox.Follower
	reads := make(map[string]func() (string, uint64))
	for i, node := range clustertest.Start(db.t, 2) {
		shared, err := cluster.NewCache(node, "shared", cluster.Options[string]{Load: db.loadPrice})
		must(db.t, err)
		caches := []outbox.Cache{shared}
		add := func(cache outbox.Cache, read func() (string, uint64)) {
			caches = append(caches, cache)
			reads[fmt.Sprint(cache.Name(), " on node ", i)] = read
		}
		add(openLocal(db, node, "integer", -7, local.Options[int64, string]{}))
		add(openLocal(db, node, "uuid", tenant, local.Options[uuid.UUID, string]{}))
		add(openLocal(db, node, "string", label, local.Options[string, string]{}))
		add(openLocal(db, node, "struct", orderKey{tenant, label, -7}, local.Options[orderKey, string]{}))
		add(openLocal(db, node, "tagged", 1, local.Options[int, string]{KeyTags: func(int) []string { return []string{"order:-7"} }}))
		add(openLocal(db, node, "nested", "-7", local.Options[string, string]{Load: shared.Get}))
		follower, err = outbox.Follow(db.t.Context(), node, db.DB, config, caches...)
		must(db.t, err)
		defer follower.Close(db.t.Context())
	}
	for price := range 3 {
		db.run(`UPDATE orders SET price = $1 WHERE id = -7`, price)
		must(db.t, follower.Wait(db.t.Context()))
		for name, read := range reads {
			if got, _ := read(); got != fmt.Sprint(price) {
				db.t.Errorf("%s has the price %s, want %d", name, got, price)
			}
		}
		// The other follower may apply the same records once more, and a slow read stores nothing.
		await(db.t, "a change of another row leaves the values", func() bool {
			loads := make(map[string]uint64)
			for name, read := range reads {
				_, loads[name] = read()
			}
			db.run(`UPDATE orders SET price = price + 1 WHERE id = 8`)
			must(db.t, follower.Wait(db.t.Context()))
			for name, read := range reads {
				if _, count := read(); count != loads[name] {
					return false
				}
			}
			return true
		})
	}
}
