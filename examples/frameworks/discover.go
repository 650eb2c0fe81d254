package frameworks

import (
	"context"
	"database/sql"
)

// CREATE TABLE replicas (address text PRIMARY KEY, seen timestamptz NOT NULL)
func discoverIn(db *sql.DB) func(ctx context.Context, self string) ([]string, error) {
	const register = `INSERT INTO replicas VALUES ($1, now()) ON CONFLICT (address) DO UPDATE SET seen = now()`
	const newest = `SELECT coalesce(string_agg(address, ','), '') FROM (SELECT address FROM replicas ORDER BY seen DESC LIMIT 200) r`
	const prune = `DELETE FROM replicas WHERE seen < now() - interval '5 minutes'`
	registered := 0
	return func(ctx context.Context, self string) ([]string, error) {
		if self != "" { // a client has no address
			if _, err := db.ExecContext(ctx, register, self); err != nil {
				return nil, err
			}
			registered++
			if registered%20 == 0 { // by now this member has tried the old rows
				_, _ = db.ExecContext(ctx, prune)
			}
		}
		var addresses string
		err := db.QueryRowContext(ctx, newest).Scan(&addresses)
		return []string{addresses}, err
	}
}
