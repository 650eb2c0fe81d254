//go:build unix

// Package database tests real processes in front of a real PostgreSQL.
package database

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	_ "github.com/lib/pq"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/local"
)

const changeTimeout = 2 * time.Second

// With REPLICA_DATABASE set, the test program is one replica of a service.
func TestMain(m *testing.M) {
	address := os.Getenv("REPLICA_DATABASE")
	if address == "" {
		os.Exit(m.Run())
	}
	run := runReplica
	if os.Getenv("REPLICA_STANDBY") != "" {
		run = runQuoteReplica
	}
	if err := run(address, strings.Fields(os.Getenv("REPLICA_JOIN"))); err != nil {
		log.Fatal(err)
	}
}

// service has the prices of products. A price only rises, so a lower one is an older one.
type service struct {
	db     *sql.DB
	node   *cluster.Node
	prices *cluster.Cache[int]
	lists  *cluster.Cache[[]int] // the prices of a category, under keys that a writer does not know
	totals *cluster.Cache[int]   // the sum of all prices

	localPrices *local.Cache[string, int]
	localLists  *local.Cache[string, []int] // its loader reads lists
}

// queryList returns the prices of a category. The key may go on after a comma.
func queryList(ctx context.Context, db *sql.DB, key string) (prices []int, err error) {
	var list []byte
	err = db.QueryRowContext(ctx, "SELECT json_agg(price ORDER BY id) FROM products WHERE category = $1", categoryOf(key)).Scan(&list)
	if err == nil {
		err = json.Unmarshal(list, &prices)
	}
	return prices, err
}

func categoryOf(key string) string {
	category, _, _ := strings.Cut(key, ",")
	return category
}

func queryTotal(ctx context.Context, db *sql.DB) (total int, err error) {
	err = db.QueryRowContext(ctx, "SELECT sum(price) FROM products").Scan(&total)
	return total, err
}

func queryPrice(ctx context.Context, db *sql.DB, id string) (price int, err error) {
	err = db.QueryRowContext(ctx, "SELECT price FROM products WHERE id = $1", id).Scan(&price)
	return price, err
}

// runReplica prints the addresses of a replica, and serves until the end of the test.
func runReplica(address string, join []string) error {
	db, err := sql.Open("postgres", address)
	if err != nil {
		return err
	}
	node, err := cluster.Start(context.Background(), cluster.Config{Join: join})
	if err != nil {
		return err
	}
	defer node.Close()
	prices, err := cluster.NewCache(node, "prices", cluster.Options[int]{
		LoadContext:   noValues,
		TTL:           24 * time.Hour,
		ChangeTimeout: changeTimeout,
		Load:          func(ctx context.Context, id string) (int, error) { return queryPrice(ctx, db, id) },
	})
	if err != nil {
		return err
	}
	stored, err := cluster.NewCache(node, "prices", cluster.Options[int]{}) // without a loader
	if err != nil {
		return err
	}
	lists, err := cluster.NewCache(node, "lists", cluster.Options[[]int]{
		LoadContext:   noValues,
		ChangeTimeout: changeTimeout,
		Load:          func(ctx context.Context, key string) ([]int, error) { return queryList(ctx, db, key) },
		Tags:          func(key string, _ []int) []string { return []string{categoryOf(key)} },
	})
	if err != nil {
		return err
	}
	totals, err := cluster.NewCache(node, "totals", cluster.Options[int]{
		LoadContext:   noValues,
		ChangeTimeout: changeTimeout,
		Load:          func(ctx context.Context, _ string) (int, error) { return queryTotal(ctx, db) },
	})
	if err != nil {
		return err
	}
	localPrices, err := local.New(node, "local prices", local.Options[string, int]{
		ChangeTimeout: changeTimeout,
		Load:          func(ctx context.Context, id string) (int, error) { return queryPrice(ctx, db, id) },
	})
	if err != nil {
		return err
	}
	localLists, err := local.New(node, "local lists", local.Options[string, []int]{
		Load:    lists.Get,
		KeyTags: func(key string) []string { return []string{categoryOf(key)} },
	})
	if err != nil {
		return err
	}
	s := &service{db, node, prices, lists, totals, localPrices, localLists}
	mux := http.NewServeMux()
	handle := func(pattern string, f func(*http.Request) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if result, err := f(r); err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			} else {
				_ = json.NewEncoder(w).Encode(result) // the test notices a broken answer
			}
		})
	}
	handle("GET /stats", func(*http.Request) (any, error) { return node.Stats(), nil })
	handle("GET /price/{id}", func(r *http.Request) (any, error) { return prices.Get(r.Context(), r.PathValue("id")) })
	handle("GET /list/{key}", func(r *http.Request) (any, error) { return lists.Get(r.Context(), r.PathValue("key")) })
	handle("GET /local/price/{id}", func(r *http.Request) (any, error) { return localPrices.Get(r.Context(), r.PathValue("id")) })
	handle("GET /local/list/{key}", func(r *http.Request) (any, error) { return localLists.Get(r.Context(), r.PathValue("key")) })
	handle("GET /total", func(r *http.Request) (any, error) { return totals.Get(r.Context(), "all") })
	handle("GET /cached/{id}", func(r *http.Request) (any, error) {
		_, err := stored.Get(r.Context(), r.PathValue("id"))
		list, _ := lists.Read(r.Context(), r.PathValue("id")+",0")
		return err == nil && isStored(list.Version), nil
	})
	handle("POST /raise/{id}", func(r *http.Request) (any, error) {
		return nil, s.raise(r.Context(), r.PathValue("id"), r.URL.Query().Has("die"), node.Change)
	})
	handle("POST /begin-and-die/{id}", func(r *http.Request) (any, error) {
		id := r.PathValue("id") // which is its category too
		change, err := node.BeginChange(r.Context(), s.targets(id, id)...)
		if err != nil {
			return nil, err
		}
		defer change.Rollback()
		return nil, s.raise(r.Context(), id, true, change.Commit)
	})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	go func() { log.Print(http.Serve(listener, mux)) }() // ends with the process
	fmt.Println(listener.Addr(), node.GossipAddr())
	_, err = io.Copy(io.Discard, os.Stdin) // the test holds the other end
	return err
}

// changeFunc is Node.Change or PendingChange.Commit.
type changeFunc func(context.Context, func(context.Context) error, ...cluster.Target) error

// raise raises a price in a transaction. With die, the process is killed just after its commit.
func (s *service) raise(ctx context.Context, id string, die bool, change changeFunc) error {
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	var category string
	if err := tx.QueryRowContext(ctx, "UPDATE products SET price = price + 1 WHERE id = $1 RETURNING category", id).Scan(&category); err != nil {
		return err
	}
	return change(ctx, func(ctx context.Context) error {
		_, priceErr := s.prices.Get(ctx, id) // reads at the worst moment
		_, listErr := s.lists.Get(ctx, category+",0")
		_, totalErr := s.totals.Get(ctx, "all")
		_, localErr := s.localPrices.Get(ctx, id)
		if err := errors.Join(priceErr, listErr, totalErr, localErr); err != nil {
			return err
		}
		err := tx.Commit()
		if err == nil && die {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {} // the signal is on its way
		}
		return err
	}, s.targets(id, category)...)
}

func (s *service) targets(id, category string) []cluster.Target {
	return []cluster.Target{s.prices.ForKeys(id), s.lists.ForTags(category), s.totals.ForAll(), s.localPrices.ForKeys(id), s.localLists.ForTags(category)}
}

// replica is a process of the service.
type replica struct {
	*exec.Cmd
	http, gossip string // addresses
	input        io.Closer
}

// startReplica returns when the replica serves. It is killed at the end of the test.
func startReplica(t *testing.T, database string, others []*replica) *replica {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return startProgram(t, exec.Command(self), database, others)
}

func startProgram(t *testing.T, program *exec.Cmd, database string, others []*replica) *replica {
	t.Helper()
	logFile, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer logFile.Close()
	var join []string
	for _, other := range others {
		join = append(join, other.gossip)
	}
	p := &replica{Cmd: program}
	p.Env = append(os.Environ(), "REPLICA_DATABASE="+database, "REPLICA_JOIN="+strings.Join(join, " "))
	p.Stderr = logFile
	input, inErr := p.StdinPipe()
	p.input = input
	out, outErr := p.StdoutPipe()
	if err := errors.Join(inErr, outErr, p.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_, _ = p.Process.Kill(), p.Wait() // both fail if it has ended
		text, err := os.ReadFile(logFile.Name())
		if t.Failed() || strings.Contains(string(text), "DATA RACE") {
			t.Errorf("the end of a replica's log (%v):\n%s", err, text[max(0, len(text)-8000):])
		}
	})
	if _, err := fmt.Fscanln(out, &p.http, &p.gossip); err != nil {
		t.Fatalf("a replica has not started: %v", err)
	}
	return p
}

// call makes a request, and decodes its answer into result.
func (p *replica) call(method, path string, result any) error {
	request, err := http.NewRequest(method, "http://"+p.http+path, nil)
	if err != nil {
		return err
	}
	answer, err := (&http.Client{Timeout: time.Minute}).Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		return errors.Join(err, errors.New(string(body)))
	}
	return json.Unmarshal(body, result)
}

// noValues is a LoadContext for loaders that need nothing of their callers.
func noValues(context.Context) context.Context { return context.Background() }

// isStored reports whether a read has returned a stored value, because only that has a version of its own.
func isStored(v cluster.Version) bool { return node.Behind(&v).Entry > 0 }
