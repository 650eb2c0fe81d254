package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	gormpostgres "gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/gormchange"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/postgres"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectValue[K, V comparable](t *testing.T, c *local.Cache[K, V], key K, want V) {
	t.Helper()
	if got, err := c.Get(t.Context(), key); got != want || err != nil && !cluster.IsMiss(err) {
		t.Fatalf("%v: got %v, %v, want %v", key, got, err, want)
	}
}

func expectAnswer(t *testing.T, c *catalog, method, path, want string) {
	t.Helper()
	answer := httptest.NewRecorder()
	c.routes().ServeHTTP(answer, httptest.NewRequest(method, path, nil))
	if got := strings.TrimSpace(answer.Body.String()); got != want {
		t.Fatalf("%s %s: got %s, want %s", method, path, got, want)
	}
}

// startService returns two replicas in front of the page's table.
func startService(t *testing.T) (address string, replicas []*catalog) {
	address = postgres.Start(t)
	for _, n := range clustertest.Start(t, 2) {
		c, err := newCatalog(n, address)
		check(t, err)
		t.Cleanup(func() { _, _ = c.db.Close(), c.loaders.Close() })
		replicas = append(replicas, c)
	}
	page, err := os.ReadFile("../../../docs/database.md")
	check(t, err)
	_, err = replicas[0].db.Exec(regexp.MustCompile("(?s)```sql\n(.*?)```").FindStringSubmatch(string(page))[1])
	check(t, err)
	return address, replicas
}

// Each value is cached before a recipe changes it.
func TestServiceAndRecipes(t *testing.T) {
	address, replicas := startService(t)
	ctx, writer, reader := t.Context(), replicas[0], replicas[1]
	db := writer.db
	harness.Eventually(t, "the row is cached", func() bool {
		expectAnswer(t, reader, "GET", "/products/7", `{"ID":7,"Name":"Assam","Price":12}`)
		return reader.products.Stats().HitsOwned > 0
	})

	// a row, a list and an expensive query
	expectAnswer(t, reader, "GET", "/lists/tea/10", `[]`)
	expectAnswer(t, reader, "GET", "/medians/tea", `12`)
	expectAnswer(t, writer, "POST", "/products/7?price=9", `"saved"`)
	expectAnswer(t, reader, "GET", "/lists/tea/10", `[{"ID":7,"Name":"Assam","Price":9}]`)
	expectAnswer(t, reader, "GET", "/medians/tea", `9`)
	expectAnswer(t, reader, "GET", "/products/x", "404 page not found")

	// an import
	expectAnswer(t, reader, "GET", "/products/8", "404 page not found")
	tx, err := db.Begin()
	check(t, err)
	_, err = tx.Exec("INSERT INTO products VALUES (8, 'Tencha', 'tea', 3)")
	check(t, err)
	check(t, writer.commitImport(ctx, tx))
	expectAnswer(t, reader, "GET", "/lists/tea/10", `[{"ID":8,"Name":"Tencha","Price":3},{"ID":7,"Name":"Assam","Price":9}]`)

	// GORM
	orm, err := gorm.Open(gormpostgres.New(gormpostgres.Config{Conn: db}))
	check(t, err)
	check(t, gormchange.Use(orm, writer.node))
	check(t, writer.rename(ctx, orm, 8, "Sencha"))
	expectValue(t, reader.products, 8, Product{8, "Sencha", 3})
	models, err := local.New(reader.node, "models", local.Options[int64, Product]{Load: loadWithGORM(orm)})
	check(t, err)
	expectValue(t, models, 8, Product{8, "Sencha", 3})
	expectValue(t, models, 9, Product{})
	if _, err := (&catalog{products: models}).find(ctx, 9); !errors.Is(err, gorm.ErrRecordNotFound) {
		t.Errorf("a missing row gives %v, want GORM's error", err)
	}

	// a second key and a count, with pgx
	ids, err := local.New(writer.node, "ids", local.Options[string, int64]{Load: writer.loadID})
	check(t, err)
	counts, err := local.New(writer.node, "counts", local.Options[string, int]{Load: func(ctx context.Context, category string) (count int, err error) {
		err = db.QueryRowContext(ctx, "SELECT count(*) FROM products WHERE category = $1", category).Scan(&count)
		return count, err
	}})
	check(t, err)
	expectValue(t, ids, "Mocha", 0)
	expectValue(t, counts, "tea", 2)
	conn, err := pgx.Connect(ctx, address)
	check(t, err)
	defer conn.Close(ctx)
	native, err := conn.Begin(ctx)
	check(t, err)
	_, err = native.Exec(ctx, "UPDATE products SET name = 'Mocha', category = 'coffee' WHERE id = 8")
	check(t, err)
	check(t, writer.node.Change(ctx, native.Commit, ids.ForKeys("Sencha", "Mocha"), counts.ForKeys("tea", "coffee")))
	expectValue(t, ids, "Mocha", 8)
	expectValue(t, counts, "tea", 1)
}

// While the table is locked, more transactions and loads wait than the database has connections. The loads go on although
// their callers have gone.
func TestDatabaseRefusesNobody(t *testing.T) {
	const each = 60
	address, replicas := startService(t)
	ctx := t.Context()
	admin, err := pgx.Connect(ctx, address)
	check(t, err)
	defer admin.Close(ctx)
	_, err = admin.Exec(ctx, "BEGIN; LOCK TABLE products")
	check(t, err)

	requests, leave := context.WithCancel(ctx)
	var callers sync.WaitGroup
	for i, c := range replicas {
		for k := range each {
			callers.Go(func() { _ = c.setPrice(requests, 7, "9") })
			callers.Go(func() { _, _ = c.products.Get(requests, int64(k)) })
			callers.Go(func() { _, _ = c.medians.Get(requests, fmt.Sprint(i, k)) })
		}
	}
	harness.Eventually(t, "the calls wait for the pools, or for the table", func() bool {
		for _, c := range replicas {
			for _, pool := range []sql.DBStats{c.db.Stats(), c.loaders.Stats()} {
				if max(pool.InUse, pool.MaxOpenConnections)+int(pool.WaitCount) < each {
					return false
				}
			}
		}
		return true
	})
	expectConnection := func() {
		conn, err := pgx.Connect(ctx, address)
		check(t, err)
		defer conn.Close(ctx)
		var count int
		check(t, conn.QueryRow(ctx, "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'").Scan(&count))
		if count > 70 {
			t.Errorf("the database has %d of its 100 connections in use", count)
		}
	}
	expectConnection()
	leave()
	callers.Wait()
	expectConnection()
	_, err = admin.Exec(ctx, "COMMIT")
	check(t, err)
	expectAnswer(t, replicas[0], "POST", "/products/7?price=9", `"saved"`)
}

func TestGORMRecipeUnlocksTheRow(t *testing.T) {
	_, replicas := startService(t)
	writer := replicas[0]
	orm, err := gorm.Open(gormpostgres.New(gormpostgres.Config{Conn: writer.db}))
	check(t, err)
	check(t, gormchange.Use(orm, writer.node))
	var afterUpdate func()
	check(t, orm.Callback().Update().After("gorm:update").Register("fault", func(*gorm.DB) { afterUpdate() }))
	expectUnlocked := func(ctx context.Context) {
		t.Helper()
		if err := writer.rename(ctx, orm, 7, "Ceylon"); !errors.Is(err, cluster.ErrCommitNotRun) {
			t.Fatalf("got %v, want ErrCommitNotRun", err)
		}
		harness.Eventually(t, "the row is unchanged and free", func() bool {
			return writer.db.QueryRow("SELECT id FROM products WHERE name = 'Assam' FOR UPDATE NOWAIT").Scan(new(int)) == nil
		})
	}
	request, hangUp := context.WithCancel(t.Context())
	afterUpdate = hangUp
	expectUnlocked(request)
	afterUpdate = func() { _ = writer.node.Close() }
	expectUnlocked(t.Context())
}
