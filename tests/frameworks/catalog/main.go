// Catalog is the service of docs/database.md.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/peercache/peercache/cluster"
)

type Product struct {
	ID    string
	Price int
	Cost  int `json:"-"`
}

type catalog struct {
	db       *sql.DB
	node     *cluster.Node
	products *cluster.Cache[Product]  // by ID
	lists    *cluster.Cache[[]string] // IDs, by "category/highest price"
}

// open adds the options that every cache of a database needs.
func open[V any](node *cluster.Node, name string, o cluster.Options[V]) (*cluster.Cache[V], error) {
	o.TTL = 24 * time.Hour
	o.NegativeTTL = time.Minute // remembers missing rows
	o.ChangeTimeout = 5 * time.Second
	o.Codec = cluster.AllFields[V]() // JSON would lose Cost
	o.LoadContext = func(context.Context) context.Context { return context.Background() }
	return cluster.NewCache(node, name, o)
}

func newCatalog(node *cluster.Node, db *sql.DB) (c *catalog, err error) {
	c = &catalog{db: db, node: node}
	c.products, err = open(node, "products", cluster.Options[Product]{LoadMany: c.loadProducts})
	if err != nil {
		return nil, err
	}
	c.lists, err = open(node, "lists", cluster.Options[[]string]{
		Load: c.loadList,
		Tags: func(key string, _ []string) []string {
			category, _, _ := strings.Cut(key, "/")
			return []string{"category:" + category}
		},
	})
	return c, err
}

func (c *catalog) loadProducts(ctx context.Context, ids []string) (map[string]Product, error) {
	rows, err := c.db.QueryContext(ctx, "SELECT id, price, cost FROM products WHERE id = ANY($1)", ids)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	found := make(map[string]Product)
	for rows.Next() {
		var p Product
		if err := rows.Scan(&p.ID, &p.Price, &p.Cost); err != nil {
			return nil, err
		}
		found[p.ID] = p
	}
	return found, rows.Err()
}

func (c *catalog) loadList(ctx context.Context, key string) (ids []string, err error) {
	category, price, _ := strings.Cut(key, "/")
	rows, err := c.db.QueryContext(ctx, "SELECT id FROM products WHERE category = $1 AND price <= $2 ORDER BY price LIMIT 100", category, price)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var id string
		if err := rows.Scan(&id); err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, rows.Err()
}

func (c *catalog) list(ctx context.Context, key string) ([]Product, error) {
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

func (c *catalog) setPrice(ctx context.Context, id, price string) error {
	tx, err := c.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	var category string
	err = tx.QueryRowContext(ctx, "UPDATE products SET price = $1 WHERE id = $2 RETURNING category", price, id).Scan(&category)
	if err != nil {
		return err
	}
	// Only the commit is inside, because the statement may wait for a lock.
	return c.node.Change(ctx, func(context.Context) error { return tx.Commit() },
		c.products.ForKeys(id),
		c.lists.ForTags("category:"+category),
	)
}

func (c *catalog) routes() http.Handler {
	mux := http.NewServeMux()
	handle := func(pattern string, answer func(*http.Request) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			switch v, err := answer(r); {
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
	handle("GET /products/{id}", func(r *http.Request) (any, error) {
		return c.products.Get(r.Context(), r.PathValue("id"))
	})
	handle("GET /lists/{key...}", func(r *http.Request) (any, error) {
		return c.list(r.Context(), r.PathValue("key"))
	})
	handle("POST /products/{id}", func(r *http.Request) (any, error) {
		return "saved", c.setPrice(r.Context(), r.PathValue("id"), r.FormValue("price"))
	})
	return http.TimeoutHandler(mux, 20*time.Second, "try again")
}

func run(ctx context.Context) (err error) {
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer db.Close()
	node, err := cluster.Start(ctx, cluster.Config{
		Bind:   os.Getenv("PEERCACHE_BIND"),
		Peer:   os.Getenv("PEERCACHE_PEER"),
		Join:   []string{os.Getenv("PEERCACHE_JOIN")},
		Secret: os.Getenv("PEERCACHE_SECRET"),
		Logger: slog.Default(),
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, node.Leave(context.Background())) }()
	c, err := newCatalog(node, db)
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
