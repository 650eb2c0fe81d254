package manual

import (
	"context"
	"database/sql"
)

// CREATE TABLE replicas (address text PRIMARY KEY, seen timestamptz NOT NULL)
func discoverIn(db *sql.DB) func(ctx context.Context, self string) ([]string, error) {
	const register = `INSERT INTO replicas VALUES ($1, now()) ON CONFLICT (address) DO UPDATE SET seen = now()`
	const recent = `SELECT coalesce(string_agg(address, ','), '') FROM replicas WHERE seen > now() - interval '5 minutes'`
	return func(ctx context.Context, self string) ([]string, error) {
		if self != "" { // a client has no address
			if _, err := db.ExecContext(ctx, register, self); err != nil {
				return nil, err
			}
		}
		var addresses string
		err := db.QueryRowContext(ctx, recent).Scan(&addresses)
		return []string{addresses}, err
	}
}
