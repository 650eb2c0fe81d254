//go:build unix

package outbox_test

import (
	"fmt"
	"testing"

	"github.com/peercache/peercache/outbox"
)

// lib/pq asks for UTF-8, and pgx takes the bytes of the database.
func TestEncodings(t *testing.T) {
	server := startDatabase(t)
	for i, c := range []struct {
		encoding, settings, key string
		clears                  bool
	}{
		{"UTF8", "", "café", false},
		{"UTF8", "client_encoding=LATIN1", "caf\xe9", true},
		{"LATIN1", "", "cafe", false},
		{"LATIN1", "", "caf\xe9", true},
		{"LATIN1", "", "café", true},
		{"LATIN1", "client_encoding=UTF8", "café", true},
		{"SQL_ASCII", "", "caf\xe9", true},
		{"WIN1252", "", "\x81", true}, // UTF-8 has no such character
		{"EUC_JP", "", "\xa4\xa2", true},
	} {
		server.run(fmt.Sprintf(`CREATE DATABASE d%d TEMPLATE template0 ENCODING %s`, i, c.encoding))
		name := fmt.Sprint("dbname=d", i)
		writer := server.with("pgx", name+" "+c.settings)
		writer.run(`CREATE TABLE orders (id text)`)
		dbs := []*database{writer, server.with(driver, name)}
		if c.encoding == "UTF8" && c.settings != "" {
			dbs = dbs[:1] // nothing tells a follower of another connection's encoding
		}
		for n, db := range dbs {
			follower, cache := db.follow(ordersConfig)
			must(t, cache.Set(t.Context(), c.key, 1))
			before := follower.Stats().Clears
			writer.run(`INSERT INTO orders VALUES ($1)`, c.key)
			expectRemoved(t, follower, cache, c.key)
			if cleared := follower.Stats().Clears > before; cleared != c.clears {
				t.Errorf("%#v, follower %d: cleared is %t", c, n, cleared)
			}
			must(t, follower.Close(t.Context()))
		}
	}

	t.Log("a follower would look for its records under other bytes")
	config := outbox.Config{Rules: []outbox.Rule{{Table: "orders", Key: "id", Cache: "cafés"}}}
	server.with(driver, "dbname=d2").migrate(config)
	server.with("pgx", "dbname=d2").expectRefusal(config, "client_encoding")
	server.with(driver, "dbname=d2").expectStart(config, "<nil>", "[]")
}
