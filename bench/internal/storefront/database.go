// Package storefront is one replica of a shop that shows products from PostgreSQL. database.go has its queries,
// requests.go draws its requests, traffic.go serves them, and model.go computes what they leave in a cache.
// Each other file puts one kind of cache in front of the database.
package storefront

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	pageSize    = 24
	pages       = 4 // of a category
	perCategory = pages * pageSize

	// At first, a product's price is its ID times priceStep, modulo priceLimit.
	priceStep, priceLimit = 7919, 10_000
)

// Product is a row of about 750 bytes. Its category is its ID divided by perCategory.
type Product struct {
	ID          int64
	Category    int64
	Price       int64
	Name        string
	Image       string
	Description string
}

// page names one page of a category's products, which are sorted by price.
type page struct{ Category, Number int64 }

// Fill creates the products of so many categories.
func Fill(ctx context.Context, address string, categories int) error {
	return execute(ctx, address, fmt.Sprintf(`
		CREATE TABLE products (id bigint PRIMARY KEY, category bigint, price bigint, name text, image text, description text);
		INSERT INTO products
			SELECT id, id / %[1]d, id * %[3]d %% %[4]d, md5(id::text), '/images/' || md5(id::text), repeat(md5(id::text), 20)
			FROM generate_series(0, %[1]d * %[2]d - 1) id;
		CREATE INDEX ON products (category, price, id)`, perCategory, categories, priceStep, priceLimit))
}

// SetPrices gives each product the price at its ID.
func SetPrices(ctx context.Context, address string, prices []int64) error {
	return execute(ctx, address, `
		UPDATE products SET price = given.price FROM unnest($1::bigint[]) WITH ORDINALITY given (price, position)
		WHERE id = given.position - 1 AND products.price <> given.price`, prices)
}

// Vacuum removes old versions of rows, so that no cache pays for the changes of an earlier one.
func Vacuum(ctx context.Context, address string) error {
	return execute(ctx, address, "VACUUM (ANALYZE, INDEX_CLEANUP ON) products")
}

func execute(ctx context.Context, address, sql string, args ...any) error {
	conn, err := pgx.Connect(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, sql, args...)
	return err
}

// database runs the shop's queries, and counts them. It is also the shop without a cache.
type database struct {
	pool      *pgxpool.Pool
	queries   atomic.Uint64
	expensive atomic.Bool // Traffic.Expensive
}

func query[T any](ctx context.Context, db *database, scan pgx.RowToFunc[T], sql string, args ...any) ([]T, error) {
	db.queries.Add(1)
	rows, err := db.pool.Query(ctx, sql, args...)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, scan)
}

func scanProduct(row pgx.CollectableRow) (p Product, err error) {
	err = row.Scan(&p.ID, &p.Category, &p.Price, &p.Name, &p.Image, &p.Description)
	return p, err
}

// fromPage is the end of a page's query. The expensive one has the same result, but scans the whole table.
func (db *database) fromPage() string {
	const order = " ORDER BY price, id OFFSET $2 LIMIT 24" // pageSize
	if db.expensive.Load() {
		return " FROM products WHERE category = $1 AND NOT EXISTS (SELECT FROM products WHERE name || image LIKE '%recalled%')" + order
	}
	return " FROM products WHERE category = $1" + order
}

func (db *database) loadIDs(ctx context.Context, p page) ([]int64, error) {
	return query(ctx, db, pgx.RowTo[int64], "SELECT id"+db.fromPage(), p.Category, p.Number*pageSize)
}

func (db *database) loadProducts(ctx context.Context, ids []int64) ([]Product, error) {
	if len(ids) == 1 { // a plain comparison is cheaper than an array
		return query(ctx, db, scanProduct, "SELECT * FROM products WHERE id = $1", ids[0])
	}
	return query(ctx, db, scanProduct, "SELECT * FROM products WHERE id = ANY($1)", ids)
}

// setPrice counts as one query. The cache commits it.
func (db *database) setPrice(ctx context.Context, c cache, id, price int64) error {
	db.queries.Add(1)
	tx, err := db.pool.Begin(ctx)
	if err != nil {
		return err
	}
	defer tx.Rollback(ctx)
	var category int64
	err = tx.QueryRow(ctx, "UPDATE products SET price = $1 WHERE id = $2 RETURNING category", price, id).Scan(&category)
	if err != nil {
		return err
	}
	return c.commit(ctx, tx, id, category)
}

func (db *database) product(ctx context.Context, id int64) (Product, error) {
	return only(db.loadProducts(ctx, []int64{id}))
}

func (db *database) list(ctx context.Context, p page) ([]Product, error) {
	return query(ctx, db, scanProduct, "SELECT *"+db.fromPage(), p.Category, p.Number*pageSize)
}

func (db *database) commit(ctx context.Context, tx pgx.Tx, _, _ int64) error { return tx.Commit(ctx) }

func only(found []Product, err error) (Product, error) {
	if err != nil {
		return Product{}, err
	}
	if len(found) != 1 {
		return Product{}, fmt.Errorf("storefront: %d products have one ID", len(found))
	}
	return found[0], nil
}
