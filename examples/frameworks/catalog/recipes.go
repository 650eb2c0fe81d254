package main

import (
	"context"
	"database/sql"
	"errors"

	"gorm.io/gorm"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gormchange"
)

// The service does not call these recipes of docs/database.md. Its tests do.

func (c *catalog) loadID(ctx context.Context, name string) (id int64, err error) {
	err = c.loaders.QueryRowContext(ctx, "SELECT id FROM products WHERE name = $1", name).Scan(&id)
	return id, err
}

func (c *catalog) commitImport(ctx context.Context, tx *sql.Tx) error {
	commit := func(context.Context) error { return tx.Commit() }
	return c.node.Change(ctx, commit, c.products.ForAll(), c.lists.ForAll(), c.medians.ForAll())
}

// rename needs a db for which gormchange.Use was called.
func (c *catalog) rename(ctx context.Context, db *gorm.DB, id int64, name string) error {
	return db.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
		if err := tx.Model(&Product{ID: id}).Update("name", name).Error; err != nil {
			return err
		}
		return gormchange.Invalidate(tx, c.products.ForKeys(id))
	})
}

func loadWithGORM(db *gorm.DB) func(context.Context, int64) (Product, error) {
	return func(ctx context.Context, id int64) (p Product, err error) {
		err = db.WithContext(ctx).First(&p, id).Error
		if errors.Is(err, gorm.ErrRecordNotFound) {
			return p, cluster.ErrNotFound
		}
		return p, err
	}
}

func (c *catalog) find(ctx context.Context, id int64) (Product, error) {
	p, err := c.products.Get(ctx, id)
	if cluster.IsMiss(err) {
		return p, gorm.ErrRecordNotFound
	}
	return p, err
}
