package main

import (
	"context"
	"database/sql"
	"errors"

	"gorm.io/gorm"

	"github.com/peercache/peercache/cluster"
)

func (c *catalog) loadID(ctx context.Context, name string) (id string, err error) {
	err = c.db.QueryRowContext(ctx, "SELECT id FROM products WHERE name = $1", name).Scan(&id)
	if errors.Is(err, sql.ErrNoRows) {
		err = cluster.ErrNotFound
	}
	return id, err
}

func (c *catalog) commitImport(ctx context.Context, tx *sql.Tx) error {
	return c.node.Change(ctx, func(context.Context) error { return tx.Commit() }, c.products.ForAll(), c.lists.ForAll())
}

func (c *catalog) setCost(ctx context.Context, db *gorm.DB, id string, cost int) error {
	tx := db.WithContext(ctx).Begin()
	if tx.Error != nil {
		return tx.Error
	}
	defer tx.Rollback()
	if err := tx.Model(&Product{ID: id}).Update("cost", cost).Error; err != nil {
		return err
	}
	return c.products.Change(ctx, func(context.Context) error { return tx.Commit().Error }, id)
}
