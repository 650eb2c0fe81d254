// Package revoked tries the recipe for revoked tokens on PostgreSQL.
package revoked

import (
	"database/sql"
	"strconv"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/examples/revoked"
	"github.com/peercache/peercache/tests/tools/postgres"
)

const tokens = 100 // the even ones get revoked

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, db *sql.DB, replicas int) (nodes []*cluster.Node, lists []*revoked.List) {
	nodes = clustertest.Start(t, replicas)
	for _, node := range nodes {
		list, err := revoked.Open(node, db)
		check(t, err)
		lists = append(lists, list)
	}
	return nodes, lists
}

func wantAllowed(t *testing.T, lists []*revoked.List, token int, want bool) {
	t.Helper()
	for i, list := range lists {
		if got, err := list.Allows(t.Context(), strconv.Itoa(token)); got != want || err != nil {
			t.Fatalf("replica %d allows token %d: %v, %v, want %v", i, token, got, err, want)
		}
	}
}

func wantOnlyOddAllowed(t *testing.T, lists []*revoked.List) {
	t.Helper()
	for token := range tokens {
		wantAllowed(t, lists, token, token%2 == 1)
	}
}

func statsOf(node *cluster.Node) cluster.CacheStats { return node.Stats().Unwritten["revoked-tokens"] }

func TestLogoutOutlastsARestartOfAll(t *testing.T) {
	db, err := sql.Open("pgx", postgres.Start(t))
	check(t, err)
	defer db.Close()
	_, err = db.Exec(revoked.Schema)
	check(t, err)

	nodes, lists := start(t, db, 3)
	for token := 0; token < tokens; token += 2 {
		wantAllowed(t, lists, token, true)
		for range 2 { // a user may log out twice
			check(t, lists[token%3].Revoke(t.Context(), strconv.Itoa(token), time.Now().Add(time.Hour)))
			wantAllowed(t, lists, token, false)
		}
	}

	for _, node := range nodes {
		check(t, node.Close())
	}
	nodes, lists = start(t, db, 3)
	const rounds = 10
	for range rounds {
		wantOnlyOddAllowed(t, lists)
	}
	var queries uint64
	for _, node := range nodes {
		queries += statsOf(node).Loads
	}
	reads := uint64(rounds * tokens * len(nodes))
	t.Logf("%d reads have made %d queries", reads, queries)
	if queries == 0 || queries == reads {
		t.Error("want a query for some reads, but not for all")
	}

	check(t, db.Close())
	if allowed, err := lists[0].Allows(t.Context(), "new"); allowed || err == nil {
		t.Errorf("without its database, the list returns %v, %v", allowed, err)
	}
}
