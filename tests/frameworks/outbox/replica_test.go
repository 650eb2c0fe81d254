//go:build unix

// Package outbox_test tests package outbox with a real PostgreSQL.
package outbox_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	_ "github.com/lib/pq"

	"github.com/peercache/peercache/cluster"
	inner "github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/outbox"
	"github.com/peercache/peercache/tests/tools/testutil"
)

const (
	driver = "postgres"

	shopTables = `
		CREATE TABLE categories (id int PRIMARY KEY);
		CREATE TABLE products (id int PRIMARY KEY, category int REFERENCES categories ON DELETE CASCADE, price int);`
	rowQuery  = `SELECT p::text FROM products p WHERE id = $1`
	listQuery = `SELECT coalesce(string_agg(p::text, '' ORDER BY id), '') FROM products p WHERE category = $1`
	idCount   = 20
)

var shopConfig = outbox.Config{Rules: []outbox.Rule{
	{Table: "products", Key: "id", Cache: "rows"},
	{Table: "products", Tag: "category", Prefix: "category:", Cache: "lists"},
}}

// replicaConfig adds a local cache, whose loader reads the shared rows.
var replicaConfig = outbox.Config{Rules: append(slices.Clone(shopConfig.Rules), outbox.Rule{Table: "products", Key: "id", Cache: "copies"})}

// With REPLICA_DATABASE set, the test program is one replica of a shop.
func TestMain(m *testing.M) {
	if os.Getenv("REPLICA_DATABASE") == "" {
		os.Exit(m.Run())
	}
	if err := runReplica(context.Background()); err != nil {
		log.Fatal(err)
	}
}

// request is a line of a replica's input, and answer one of its output.
type request struct {
	Block []string // if not nil, the addresses that it cannot reach from now on
	Wait  bool
	Read  int // how many rows and lists
}

type answer struct {
	Content, Error string
	Members        int
	Loads          uint64
	Stats          outbox.Stats
}

type getter = func(ctx context.Context, id string) (string, error)

func loader(db *sql.DB, query string) getter {
	return func(ctx context.Context, id string) (text string, err error) {
		err = db.QueryRowContext(ctx, query, id).Scan(&text)
		if errors.Is(err, sql.ErrNoRows) {
			err = cluster.ErrNotFound
		}
		return text, err
	}
}

func readAll(ctx context.Context, count int, getters ...getter) (string, error) {
	var texts []string
	for _, get := range getters {
		for id := range count {
			text, err := get(ctx, fmt.Sprint(id))
			if err != nil && (!errors.Is(err, cluster.ErrNotFound) || errors.Is(err, cluster.ErrUnavailable)) {
				return "", err
			}
			texts = append(texts, text)
		}
	}
	return strings.Join(texts, "|"), nil
}

// runReplica answers requests until its input ends, and then leaves.
func runReplica(ctx context.Context) error {
	db, err := sql.Open(driver, os.Getenv("REPLICA_DATABASE"))
	if err != nil {
		return err
	}
	own := strings.Fields(os.Getenv("REPLICA_ADDRESSES"))
	// Without patience both sides of a partition cache, so the outbox alone must keep them current.
	config := cluster.Config{Bind: own[0], Peer: own[1], Join: strings.Fields(os.Getenv("REPLICA_JOIN")), Patience: -1, Logger: slog.Default()}
	wall := newFirewall(&config)
	wall.block(strings.Fields(os.Getenv("REPLICA_BLOCK")))
	node, err := cluster.Start(ctx, config)
	if err != nil {
		return err
	}
	rows, rowsErr := cluster.NewCache(node, "rows", cluster.Options[string]{TTL: time.Hour, NegativeTTL: time.Hour, Load: loader(db, rowQuery), LoadContext: noValues})
	lists, listsErr := cluster.NewCache(node, "lists", cluster.Options[string]{
		TTL: time.Hour, Load: loader(db, listQuery), LoadContext: noValues,
		Tags: func(id, _ string) []string { return []string{"category:" + id} },
	})
	copies, copiesErr := local.New(node, "copies", local.Options[string, string]{TTL: time.Hour, NegativeTTL: time.Hour, Load: rows.Get})
	if err := errors.Join(rowsErr, listsErr, copiesErr); err != nil {
		return err
	}
	// A replica of v0.7.0 has no local cache, and the benchmark compares with it.
	rules, caches, getCopy := shopConfig, []outbox.Cache{rows, lists}, rows.Get
	if os.Getenv("REPLICA_LOCAL") != "" {
		rules, caches, getCopy = replicaConfig, append(caches, copies.ByText()), copies.Get
	}
	follower, err := outbox.Follow(ctx, node, db, rules, caches...)
	if err != nil {
		return err
	}
	go func() { // lets loads race with the changes, and ends with the process
		for range time.Tick(50 * time.Millisecond) {
			_, _ = readAll(ctx, idCount, getCopy, lists.Get)
		}
	}()
	for input := json.NewDecoder(os.Stdin); ; {
		var r request
		if input.Decode(&r) != nil {
			return node.Leave(ctx)
		}
		if r.Block != nil {
			wall.block(r.Block)
		}
		var waitErr error
		if r.Wait {
			waitErr = follower.Wait(ctx)
		}
		content, err := readAll(ctx, r.Read, rows.Get, lists.Get)
		if os.Getenv("REPLICA_LOCAL") != "" && err == nil {
			var copied string
			copied, err = readAll(ctx, r.Read, getCopy, lists.Get)
			if copied != content {
				content = "the shared rows are " + content + ", and the local ones " + copied
			}
		}
		a := answer{Content: content, Members: len(inner.Of(node).Ring()), Stats: follower.Stats()}
		a.Loads = rows.Stats().Loads + lists.Stats().Loads + copies.Stats().Loads
		if err := errors.Join(waitErr, err); err != nil {
			a.Error = err.Error()
		}
		if err := json.NewEncoder(os.Stdout).Encode(a); err != nil {
			return err
		}
	}
}

// replica is a process of the shop.
type replica struct {
	*exec.Cmd
	addresses []string // for gossip and for peers
	call      func(request) answer
	leave     func() error
}

func addressesOf(replicas ...*replica) []string {
	list := []string{}
	for _, r := range replicas {
		list = append(list, r.addresses...)
	}
	return list
}

// startReplica returns when the replica follows. It is killed at the end of the test.
func startReplica(t testing.TB, database string, blocked []string, others ...*replica) *replica {
	t.Helper()
	self, err := os.Executable()
	must(t, err)
	return startProgram(t, self, database, blocked, others...)
}

func startProgram(t testing.TB, self, database string, blocked []string, others ...*replica) *replica {
	t.Helper()
	logFile, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer logFile.Close()
	join := ""
	for _, other := range others {
		join += " " + other.addresses[0]
	}
	r := &replica{Cmd: exec.Command(self), addresses: []string{testutil.Loopback(testutil.FreePort(t)), testutil.Loopback(testutil.FreePort(t))}}
	r.Env = append(os.Environ(), "REPLICA_DATABASE="+database, "REPLICA_JOIN="+join,
		"REPLICA_ADDRESSES="+strings.Join(r.addresses, " "), "REPLICA_BLOCK="+strings.Join(blocked, " "))
	r.Stderr = logFile
	in, inErr := r.StdinPipe()
	out, outErr := r.StdoutPipe()
	must(t, errors.Join(inErr, outErr, r.Start()))
	t.Cleanup(func() {
		_, _ = r.Process.Kill(), r.Wait() // both fail if it has ended
		text, err := os.ReadFile(logFile.Name())
		if t.Failed() || strings.Contains(string(text), "DATA RACE") {
			t.Errorf("the end of the log of %s (%v):\n%s", r.addresses[0], err, text[max(0, len(text)-4000):])
		}
	})
	answers := json.NewDecoder(out)
	r.call = func(q request) (a answer) {
		must(t, json.NewEncoder(in).Encode(q))
		must(t, answers.Decode(&a))
		return a
	}
	r.leave = func() error { return errors.Join(in.Close(), r.Wait()) }
	r.call(request{})
	return r
}

// noValues is a LoadContext for loaders that need nothing of their callers.
func noValues(context.Context) context.Context { return context.Background() }
