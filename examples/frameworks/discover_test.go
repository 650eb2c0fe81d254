package frameworks

import (
	"database/sql"
	"os"
	"regexp"
	"sync"
	"testing"

	_ "github.com/lib/pq"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/postgres"
	"github.com/peercache/peercache/tests/tools/testutil"
)

// openReplicas returns a database with the table that the example's comment asks for.
func openReplicas(t *testing.T) *sql.DB {
	db, err := sql.Open("postgres", postgres.Start(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	example, err := os.ReadFile("discover.go")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := db.Exec(string(regexp.MustCompile(`CREATE TABLE.*`).Find(example))); err != nil {
		t.Fatal(err)
	}
	return db
}

func TestColdStartThroughATable(t *testing.T) {
	db := openReplicas(t)
	addRow := func(address, age string) {
		if _, err := db.Exec(`INSERT INTO replicas VALUES ($1, now() - $2::interval) ON CONFLICT DO NOTHING`, address, age); err != nil {
			t.Fatal(err)
		}
	}
	for range 10 { // replicas that have just gone
		addRow(testutil.Loopback(testutil.FreePort(t)), "10 seconds")
	}

	start := func(client bool) *cluster.Node {
		n, err := cluster.Start(t.Context(), cluster.Config{Discover: discoverIn(db), Client: client, RequestTimeout: harness.Slowest})
		if err != nil {
			t.Error(err)
			return nil
		}
		t.Cleanup(func() { _ = n.Close() })
		return n
	}
	nodes := make([]*cluster.Node, 5)
	var starting sync.WaitGroup
	for i := range nodes {
		starting.Go(func() { nodes[i] = start(false) })
	}
	starting.Wait()
	nodes = append(nodes, start(true))
	if t.Failed() {
		return
	}

	// Without a wait: nodes that had started apart would count apart.
	for i, counters := range harness.OpenEach(t, nodes, "counters", cluster.Options[int]{}) {
		if sum, err := cluster.Add(t.Context(), counters, "starts", 1); sum != i+1 {
			t.Errorf("node %d counts %d, %v", i+1, sum, err)
		}
	}
	harness.Eventually(t, "there are five members", func() bool { return nodes[0].Stats().Members == 5 })
}

func TestStartAfterAnOutageOfTheDatabase(t *testing.T) {
	db := openReplicas(t)
	running := harness.StartNodes(t, 1, nil)[0]
	if _, err := db.Exec(`INSERT INTO replicas VALUES ($1, now() - interval '1 day')`, running.GossipAddr()); err != nil {
		t.Fatal(err)
	}
	n, err := cluster.Start(t.Context(), cluster.Config{Discover: discoverIn(db), RequestTimeout: harness.Slowest})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if got := n.Stats().Members; got != 2 {
		t.Errorf("it serves with %d members", got)
	}

	discover := discoverIn(db)
	var rows []string
	for range 20 {
		rows, err = discover(t.Context(), n.GossipAddr())
	}
	if err != nil || rows[0] != n.GossipAddr() {
		t.Errorf("the old row is not deleted: %q, %v", rows, err)
	}
}
