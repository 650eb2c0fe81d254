package storefront

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/peercache/peercache/cluster"
)

const sharedTTL = 24 * time.Hour

// sharedCache has the options that the manual gives to a shared cache of a database.
type sharedCache struct {
	db       *database
	node     *cluster.Node
	products *cluster.Cache[Product]
	lists    *cluster.Cache[[]string] // IDs, by "category/number"
}

func newShared[V any](node *cluster.Node, name string, o cluster.Options[V]) (*cluster.Cache[V], error) {
	o.TTL = sharedTTL
	o.NegativeTTL = time.Minute
	o.ChangeTimeout = 5 * time.Second
	o.Codec = cluster.AllFields[V]()
	o.LoadContext = func(context.Context) context.Context { return context.Background() }
	return cluster.NewCache(node, name, o)
}

func openShared(db *database, node *cluster.Node) (c *sharedCache, err error) {
	c = &sharedCache{db: db, node: node}
	c.products, err = newShared(node, "products", cluster.Options[Product]{LoadMany: c.loadProducts})
	if err != nil {
		return nil, err
	}
	c.lists, err = newShared(node, "lists", cluster.Options[[]string]{
		Load: c.loadIDs,
		Tags: func(key string, _ []string) []string {
			category, _, _ := strings.Cut(key, "/")
			return []string{"category:" + category}
		},
	})
	return c, err
}

func (c *sharedCache) loadProducts(ctx context.Context, keys []string) (_ map[string]Product, err error) {
	ids := make([]int64, len(keys))
	for i, key := range keys {
		if ids[i], err = strconv.ParseInt(key, 10, 64); err != nil {
			return nil, err
		}
	}
	loaded, err := c.db.loadProducts(ctx, ids)
	found := make(map[string]Product, len(loaded))
	for _, p := range loaded {
		found[decimal(p.ID)] = p
	}
	return found, err
}

func (c *sharedCache) loadIDs(ctx context.Context, key string) ([]string, error) {
	var p page
	if _, err := fmt.Sscanf(key, "%d/%d", &p.Category, &p.Number); err != nil {
		return nil, err
	}
	ids, err := c.db.loadIDs(ctx, p)
	return productKeys(ids), err
}

func productKeys(ids []int64) []string {
	keys := make([]string, len(ids))
	for i, id := range ids {
		keys[i] = decimal(id)
	}
	return keys
}

func listKey(p page) string { return decimal(p.Category) + "/" + decimal(p.Number) }

func (c *sharedCache) product(ctx context.Context, id int64) (Product, error) {
	return c.products.Get(ctx, decimal(id))
}

func (c *sharedCache) list(ctx context.Context, p page) ([]Product, error) {
	ids, err := c.lists.Get(ctx, listKey(p))
	if err != nil {
		return nil, err
	}
	found, err := c.products.GetMany(ctx, ids)
	return inOrder(ids, found), err
}

func (c *sharedCache) preloadPage(ctx context.Context, p page) error {
	_, err := c.lists.Get(ctx, listKey(p))
	return err
}

func (c *sharedCache) preloadProducts(ctx context.Context, ids []int64) error {
	_, err := c.products.GetMany(ctx, productKeys(ids))
	return err
}

func (c *sharedCache) commit(ctx context.Context, tx pgx.Tx, id, category int64) error {
	return c.node.Change(ctx, tx.Commit, c.products.ForKeys(decimal(id)), c.lists.ForTags(categoryTag(category)))
}

func categoryTag(category int64) string { return "category:" + decimal(category) }

func inOrder[K comparable](ids []K, found map[K]Product) []Product {
	list := make([]Product, 0, len(ids))
	for _, id := range ids {
		if p, ok := found[id]; ok {
			list = append(list, p)
		}
	}
	return list
}
