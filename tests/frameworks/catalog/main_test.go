package main

import (
	"context"
	"database/sql"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	gormpostgres "gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/postgres"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectValue[V comparable](t *testing.T, c *cluster.Cache[V], key string, want V) {
	t.Helper()
	if got, err := c.Get(t.Context(), key); got != want || err != nil && !cluster.IsMiss(err) {
		t.Fatalf("%s: got %v, %v, want %v", key, got, err, want)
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

// Each value is cached before a recipe changes it.
func TestServiceAndRecipes(t *testing.T) {
	ctx, address := t.Context(), postgres.Start(t)
	db, err := sql.Open("pgx", address)
	check(t, err)
	defer db.Close()
	page, err := os.ReadFile("../../../docs/database.md")
	check(t, err)
	_, err = db.Exec(regexp.MustCompile("(?s)```sql\n(.*?)```").FindStringSubmatch(string(page))[1])
	check(t, err)
	nodes := clustertest.Start(t, 2)
	writer, err := newCatalog(nodes[0], db)
	check(t, err)
	reader, err := newCatalog(nodes[1], db)
	check(t, err)

	// a row and a list
	expectAnswer(t, reader, "GET", "/products/7", `{"ID":"7","Price":12}`)
	expectAnswer(t, reader, "GET", "/lists/tea/10", `[]`)
	expectAnswer(t, writer, "POST", "/products/7?price=9", `"saved"`)
	expectAnswer(t, reader, "GET", "/lists/tea/10", `[{"ID":"7","Price":9}]`)

	// an import
	expectAnswer(t, reader, "GET", "/products/8", "404 page not found")
	tx, err := db.Begin()
	check(t, err)
	_, err = tx.Exec("INSERT INTO products VALUES ('8', 'Sencha', 'tea', 3, 1)")
	check(t, err)
	check(t, writer.commitImport(ctx, tx))
	expectAnswer(t, reader, "GET", "/lists/tea/10", `[{"ID":"8","Price":3},{"ID":"7","Price":9}]`)

	// GORM
	orm, err := gorm.Open(gormpostgres.New(gormpostgres.Config{Conn: db}))
	check(t, err)
	check(t, writer.setCost(ctx, orm, "8", 2))
	expectValue(t, reader.products, "8", Product{"8", 3, 2})

	// a second key and a count, with pgx
	ids, err := open(writer.node, "ids", cluster.Options[string]{Load: writer.loadID})
	check(t, err)
	counts, err := open(writer.node, "counts", cluster.Options[int]{Load: func(ctx context.Context, category string) (count int, err error) {
		err = db.QueryRowContext(ctx, "SELECT count(*) FROM products WHERE category = $1", category).Scan(&count)
		return count, err
	}})
	check(t, err)
	expectValue(t, ids, "Mocha", "")
	expectValue(t, counts, "tea", 2)
	conn, err := pgx.Connect(ctx, address)
	check(t, err)
	defer conn.Close(ctx)
	native, err := conn.Begin(ctx)
	check(t, err)
	_, err = native.Exec(ctx, "UPDATE products SET name = 'Mocha', category = 'coffee' WHERE id = '8'")
	check(t, err)
	check(t, writer.node.Change(ctx, native.Commit, ids.ForKeys("Sencha", "Mocha"), counts.ForKeys("tea", "coffee")))
	expectValue(t, ids, "Mocha", "8")
	expectValue(t, counts, "tea", 1)
}
