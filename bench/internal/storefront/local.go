package storefront

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

// localCache has the default options, but room for all products.
type localCache struct {
	db       *database
	node     *cluster.Node
	products *local.Cache[int64, Product]
	lists    *local.Cache[page, []int64]
}

func openLocal(db *database, node *cluster.Node) (c *localCache, err error) {
	c = &localCache{db: db, node: node}
	c.products, err = local.New(node, "local-products", local.Options[int64, Product]{LoadMany: c.loadProducts, Size: 100_000})
	if err != nil {
		return nil, err
	}
	c.lists, err = local.New(node, "local-lists", local.Options[page, []int64]{
		Load:    db.loadIDs,
		KeyTags: func(p page) []string { return []string{categoryTag(p.Category)} },
	})
	return c, err
}

func (c *localCache) loadProducts(ctx context.Context, ids []int64) (map[int64]Product, error) {
	loaded, err := c.db.loadProducts(ctx, ids)
	found := make(map[int64]Product, len(loaded))
	for _, p := range loaded {
		found[p.ID] = p
	}
	return found, err
}

func (c *localCache) product(ctx context.Context, id int64) (Product, error) {
	return c.products.Get(ctx, id)
}

func (c *localCache) list(ctx context.Context, p page) ([]Product, error) {
	ids, err := c.lists.Get(ctx, p)
	if err != nil {
		return nil, err
	}
	found, err := c.products.GetMany(ctx, ids)
	return inOrder(ids, found), err
}

func (c *localCache) preloadPage(ctx context.Context, p page) error {
	_, err := c.lists.Get(ctx, p)
	return err
}

func (c *localCache) preloadProducts(ctx context.Context, ids []int64) error {
	_, err := c.products.GetMany(ctx, ids)
	return err
}

func (c *localCache) commit(ctx context.Context, tx pgx.Tx, id, category int64) error {
	return c.node.Change(ctx, tx.Commit, c.products.ForKeys(id), c.lists.ForTags(categoryTag(category)))
}
