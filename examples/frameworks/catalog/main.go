// Catalog is the service of docs/database.md.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

type Product struct {
	ID    int64
	Name  string
	Price int
}

type listKey struct {
	Category string
	MaxPrice int64
}

type catalog struct {
	db, loaders *sql.DB // two pools, so that neither can use up the other's connections
	node        *cluster.Node
	products    *local.Cache[int64, Product]
	lists       *local.Cache[listKey, []int64]
	medians     *cluster.Cache[float64] // by category; stands for an expensive query
}

func newCatalog(node *cluster.Node, address string) (*catalog, error) {
	c := &catalog{node: node}
	var dbErr, loadersErr error
	c.db, dbErr = openPool(address)
	c.loaders, loadersErr = openPool(address)
	return c, errors.Join(dbErr, loadersErr, c.openCaches())
}

func (c *catalog) openCaches() error {
	var productsErr, listsErr, mediansErr error
	c.products, productsErr = local.New(c.node, "products", local.Options[int64, Product]{LoadMany: c.loadProducts})
	c.lists, listsErr = local.New(c.node, "lists", local.Options[listKey, []int64]{
		Load:    c.loadList,
		KeyTags: func(key listKey) []string { return []string{"category:" + key.Category} },
	})
	c.medians, mediansErr = cluster.NewLoadingCache(c.node, "medians", cluster.Options[float64]{Load: c.loadMedian})
	return errors.Join(productsErr, listsErr, mediansErr)
}

func openPool(address string) (*sql.DB, error) {
	db, err := sql.Open("pgx", address)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(8) // the pools of all replicas must fit into max_connections
	db.SetMaxIdleConns(8)
	return db, nil
}

func (c *catalog) loadProducts(ctx context.Context, ids []int64) (map[int64]Product, error) {
	rows, err := c.loaders.QueryContext(ctx, "SELECT id, name, price FROM products WHERE id = ANY($1)", ids)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	found := make(map[int64]Product)
	for rows.Next() {
		var p Product
		if err := rows.Scan(&p.ID, &p.Name, &p.Price); err != nil {
			return nil, err
		}
		found[p.ID] = p
	}
	return found, rows.Err()
}

func (c *catalog) loadList(ctx context.Context, key listKey) (ids []int64, err error) {
	const query = "SELECT id FROM products WHERE category = $1 AND price <= $2 ORDER BY price LIMIT 100"
	rows, err := c.loaders.QueryContext(ctx, query, key.Category, key.MaxPrice)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var id int64
		if err := rows.Scan(&id); err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, rows.Err()
}

func (c *catalog) loadMedian(ctx context.Context, category string) (median float64, err error) {
	const query = "SELECT coalesce(percentile_cont(0.5) WITHIN GROUP (ORDER BY price), 0) FROM products WHERE category = $1"
	err = c.loaders.QueryRowContext(ctx, query, category).Scan(&median)
	return median, err
}

func (c *catalog) list(ctx context.Context, key listKey) ([]Product, error) {
	ids, err := c.lists.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	found, err := c.products.GetMany(ctx, ids)
	list := []Product{}
	for _, id := range ids {
		if p, ok := found[id]; ok { // it may just have been deleted
			list = append(list, p)
		}
	}
	return list, err
}

func (c *catalog) setPrice(ctx context.Context, id int64, price string) error {
	ctx, cancel := context.WithTimeout(ctx, 8*time.Second) // longer than a failover, and shorter than ChangeTimeout
	defer cancel()
	var category string
	err := c.db.QueryRowContext(ctx, "SELECT category FROM products WHERE id = $1", id).Scan(&category)
	if err != nil {
		return err
	}
	change, err := c.node.BeginChange(ctx, c.products.ForKeys(id), c.lists.ForTags("category:"+category), c.medians.ForKeys(category))
	if err != nil {
		return err
	}
	defer change.Rollback()

	tx, err := c.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	err = tx.QueryRowContext(ctx, "UPDATE products SET price = $1 WHERE id = $2 RETURNING category", price, id).Scan(&category)
	if err != nil {
		return err
	}
	commit := func(context.Context) error { return tx.Commit() }
	// The category may have changed meanwhile. A target that is already soft-locked costs nothing.
	return change.Commit(ctx, commit, c.lists.ForTags("category:"+category), c.medians.ForKeys(category))
}

func (c *catalog) routes() http.Handler {
	mux := http.NewServeMux()
	handle := func(pattern string, answer func(r *http.Request, n int64) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			n, err := strconv.ParseInt(r.PathValue("n"), 10, 32)
			if err != nil && r.PathValue("n") != "" {
				http.NotFound(w, r)
				return
			}
			switch v, err := answer(r, n); {
			case cluster.IsMiss(err), errors.Is(err, sql.ErrNoRows):
				http.NotFound(w, r)
			case err != nil:
				log.Print(err)
				http.Error(w, "failed", http.StatusInternalServerError)
			default:
				json.NewEncoder(w).Encode(v)
			}
		})
	}
	handle("GET /products/{n}", func(r *http.Request, id int64) (any, error) {
		return c.products.Get(r.Context(), id)
	})
	handle("GET /lists/{category}/{n}", func(r *http.Request, maxPrice int64) (any, error) {
		return c.list(r.Context(), listKey{r.PathValue("category"), maxPrice})
	})
	handle("GET /medians/{category}", func(r *http.Request, _ int64) (any, error) {
		return c.medians.Get(r.Context(), r.PathValue("category"))
	})
	handle("POST /products/{n}", func(r *http.Request, id int64) (any, error) {
		return "saved", c.setPrice(r.Context(), id, r.FormValue("price"))
	})
	return http.TimeoutHandler(mux, 20*time.Second, "try again")
}

func run(ctx context.Context) (err error) {
	config, err := cluster.ConfigFromEnv()
	if err != nil {
		return err
	}
	node, err := cluster.Start(ctx, config)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, node.Leave(context.Background())) }()
	c, err := newCatalog(node, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	server := &http.Server{Addr: os.Getenv("HTTP_ADDR"), Handler: c.routes()}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err = <-failed:
	case <-ctx.Done():
	}
	requests, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return errors.Join(err, server.Shutdown(requests))
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}
