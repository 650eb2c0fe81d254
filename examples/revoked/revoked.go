// Package revoked keeps a list of signed tokens, such as JWTs, whose users have logged out. The list is a table behind a
// local cache, so a restart or an eviction costs only a query.
package revoked

import (
	"context"
	"database/sql"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

// Schema creates the table in PostgreSQL. Delete a row once no replica accepts its token's expiry any more.
const Schema = "CREATE TABLE revoked_tokens (id text PRIMARY KEY, expires timestamptz NOT NULL)"

// List identifies a token by its ID, such as the claim jti, because one token may have several valid spellings.
type List struct {
	db    *sql.DB
	node  *cluster.Node
	cache *local.Cache[string, bool]
}

// Open opens the list on one replica.
func Open(node *cluster.Node, db *sql.DB) (*List, error) {
	cache, err := local.New(node, "revoked-tokens", local.Options[string, bool]{
		TTL: time.Minute, // how long a revoked token may still work after a rare fault
		Load: func(ctx context.Context, id string) (isRevoked bool, err error) {
			err = db.QueryRowContext(ctx, "SELECT EXISTS (SELECT FROM revoked_tokens WHERE id = $1)", id).Scan(&isRevoked)
			return isRevoked, err
		},
	})
	if err != nil {
		return nil, err
	}
	return &List{db: db, node: node, cache: cache}, nil
}

// Allows reports whether a token is still valid, and is false after an error. Check the token's signature and expiry
// first, so that a forged token costs no query.
func (l *List) Allows(ctx context.Context, id string) (bool, error) {
	isRevoked, err := l.cache.Get(ctx, id)
	return err == nil && !isRevoked, err
}

// Revoke logs a token out on all replicas. After an error, ask the user to try again.
func (l *List) Revoke(ctx context.Context, id string, expires time.Time) error {
	tx, err := l.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, "INSERT INTO revoked_tokens VALUES ($1, $2) ON CONFLICT DO NOTHING", id, expires); err != nil {
		return err
	}
	return l.node.Change(ctx, func(context.Context) error { return tx.Commit() }, l.cache.ForKeys(id))
}
