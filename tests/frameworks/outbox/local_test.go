//go:build unix

package outbox_test

import (
	"context"
	"fmt"
	"strings"

	"github.com/google/uuid"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/outbox"
	"github.com/peercache/peercache/tests/tools/harness"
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
		Paid     bool
	}
	tenant, label := uuid.MustParse("A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"), `Ü:\:'`
	db.run(`CREATE DOMAIN flag AS bool;
		CREATE TABLE orders (id bigint, tenant_id uuid, label text, price int, paid bool DEFAULT true, sent flag DEFAULT false);
		INSERT INTO orders VALUES (8, gen_random_uuid(), 'other', 0, false, true)`)
	db.run(`INSERT INTO orders VALUES (-7, $1, $2, 0)`, tenant, label)
	config := outbox.Config{Rules: []outbox.Rule{
		{Table: "orders", Key: "id", Cache: "integer"},
		{Table: "orders", Key: "tenant_id", Cache: "uuid"},
		{Table: "orders", Key: "label", Cache: "string"},
		{Table: "orders", KeyColumns: "tenant_id, id, label, paid", Cache: "struct"},
		{Table: "orders", Key: "paid", Cache: "true"},
		{Table: "orders", Key: "sent", Cache: "false"},
		{Table: "orders", Tag: "id", Prefix: "order:", Cache: "tagged"},
		{Table: "orders", Key: "id", Cache: "nested"},
		{Table: "orders", Key: "id", Cache: "shared"},
	}}
	db.migrate(config)

	var follower *outbox.Follower
	reads := make(map[string]func() (string, uint64))
	for i, node := range clustertest.Start(db.t, 2) {
		shared, err := cluster.NewCache(node, "shared", cluster.Options[string]{Load: db.loadPrice, LoadContext: noValues})
		must(db.t, err)
		caches := []outbox.Cache{shared}
		add := func(cache outbox.Cache, read func() (string, uint64)) {
			caches = append(caches, cache)
			reads[fmt.Sprint(cache.Name(), " on node ", i)] = read
		}
		add(openLocal(db, node, "integer", -7, local.Options[int64, string]{}))
		add(openLocal(db, node, "uuid", tenant, local.Options[uuid.UUID, string]{}))
		add(openLocal(db, node, "string", label, local.Options[string, string]{}))
		add(openLocal(db, node, "struct", orderKey{tenant, label, -7, true}, local.Options[orderKey, string]{}))
		add(openLocal(db, node, "true", true, local.Options[bool, string]{}))
		add(openLocal(db, node, "false", false, local.Options[bool, string]{}))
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

// size is an enum in Go.
type size int

// A rule fails if its column has no text that the key can have.
func testKindsOfKeys(db *database) {
	type pair struct {
		ID   int
		Size size
	}
	db.run(`CREATE TYPE size AS ENUM ('S', 'L'); CREATE TYPE stars AS ENUM ('none', '1'); CREATE DOMAIN fit AS size; CREATE DOMAIN cents AS numeric(9, 2);
		CREATE TABLE orders (id int, size size, stars stars, fit fit, code uuid, paid bool, whole numeric(9), free numeric, price numeric(9, 2), cents cents, note text)`)
	node := clustertest.Start(db.t, 1)[0]
	sizes, _ := openLocal(db, node, "sizes", 0, local.Options[size, string]{})
	flags, _ := openLocal(db, node, "flags", true, local.Options[bool, string]{})
	pairs, _ := openLocal(db, node, "pairs", pair{}, local.Options[pair, string]{})
	texts, _ := openLocal(db, node, "texts", "", local.Options[string, string]{})
	codes, _ := openLocal(db, node, "codes", uuid.Nil, local.Options[uuid.UUID, string]{})
	for _, c := range []struct {
		cache              outbox.Cache
		columns, kind, typ string // a failure names the last two
	}{
		{sizes, "size", "integer", "size"},
		{sizes, "fit", "integer", "fit"},
		{sizes, "code", "integer", "uuid"},
		{sizes, "paid", "integer", "boolean"},
		{sizes, "price", "integer", "numeric(9,2)"},
		{sizes, "cents", "integer", "cents"},
		{flags, "id", "bool", "integer"},
		{flags, "size", "bool", "size"},
		{pairs, "size, id", "integer", "size"},
		{sizes, "stars", "", ""},
		{sizes, "whole", "", ""},
		{sizes, "free", "", ""},
		{sizes, "note", "", ""},
		{flags, "paid", "", ""},
		{texts, "size", "", ""},
		{codes, "id", "", ""}, // the manual says that a marshaler is not checked
	} {
		config := outbox.Config{Rules: []outbox.Rule{
			{Table: "orders", KeyColumns: c.columns, Cache: c.cache.Name()},
			{Table: "orders", Tag: "code", Cache: c.cache.Name()},
		}}
		db.migrate(config)
		follower, err := outbox.Follow(db.t.Context(), node, db.DB, config, c.cache)
		must(db.t, err)
		err = follower.Wait(db.t.Context())
		namesBoth := strings.Contains(fmt.Sprint(err), "kind "+c.kind) && strings.Contains(fmt.Sprint(err), "type "+c.typ)
		if fails := c.kind != ""; fails != (err != nil) || fails != namesBoth || fails != (follower.Stats().Failures > 0) {
			db.t.Errorf("for %s in the cache %s, Wait returns %v with %+v", c.columns, c.cache.Name(), err, follower.Stats())
		}
		must(db.t, follower.Close(db.t.Context()))
	}
}

// Only its rows show that a column of text does not fit. An application may also have wrapped the cache, as for tracing.
func testOddTexts(db *database) {
	db.run(`CREATE TABLE orders (id int, price int, size text); INSERT INTO orders VALUES (-7, 0, 'secret')`)
	for _, isWrapped := range []bool{false, true} {
		var log harness.NodeLog
		config := outbox.Config{Rules: []outbox.Rule{{Table: "orders", Key: "size", Cache: "sizes"}}, Logger: log.Logger()}
		db.migrate(config)
		node := clustertest.Start(db.t, 1)[0]
		cache, read := openLocal(db, node, "sizes", 1, local.Options[size, string]{})
		if isWrapped {
			cache = struct{ outbox.Cache }{cache}
		}
		follower, err := outbox.Follow(db.t.Context(), node, db.DB, config, cache)
		must(db.t, err)
		read()
		before := follower.Stats()
		want := db.text(`UPDATE orders SET price = price + 1 RETURNING price`)
		for range 3 {
			must(db.t, follower.Wait(db.t.Context()))
		}
		if got, _ := read(); got != want || db.records() != "" {
			db.t.Errorf("got the price %s, want %s, and the records are %q", got, want, db.records())
		}
		after := follower.Stats()
		if after.Failures != before.Failures+1 || after.Clears != before.Clears+1 || log.Count("(integer)") != 1 || log.Count("secret") != 0 {
			db.t.Errorf("got %+v after %+v, and the log\n%s", after, before, &log)
		}
		must(db.t, follower.Close(db.t.Context()))
	}
}

// A removal of over 500 keys ends all values of a local cache.
func testWideRemoval(db *database) {
	db.run(`CREATE TABLE orders (id int, price int); INSERT INTO orders SELECT generate_series(-7, 5001), 0`)
	db.migrate(ordersConfig)
	node := clustertest.Start(db.t, 1)[0]
	cache, read := openLocal(db, node, "rows", -7, local.Options[int, string]{})
	follower, err := outbox.Follow(db.t.Context(), node, db.DB, ordersConfig, cache)
	must(db.t, err)
	defer follower.Close(db.t.Context())
	for rows, want := range map[int]uint64{500: 0, 501: 1, 5000: 1, 5001: 1} {
		var loads uint64
		await(db.t, "the row is cached", func() bool {
			_, first := read()
			_, loads = read()
			return loads == first
		})
		clears := follower.Stats().Clears
		db.run(`UPDATE orders SET price = 1 WHERE id BETWEEN 1 AND $1`, rows)
		must(db.t, follower.Wait(db.t.Context()))
		if got := follower.Stats().Clears - clears; got != want {
			db.t.Errorf("%d rows count as %d clears, want %d", rows, got, want)
		}
		if _, after := read(); after != loads+want {
			db.t.Errorf("%d rows cause %d loads of another row, want %d", rows, after-loads, want)
		}
	}
}
