//go:build unix

// Command localreplica serves prices from a local cache in front of PostgreSQL. The upgrade test runs it beside the
// same command of a release.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"time"

	_ "github.com/lib/pq"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/local"
)

func main() {
	client := flag.Bool("client", false, "be a client of the cluster")
	flag.Parse()
	if err := run(*client); err != nil {
		log.Fatal(err)
	}
}

type service struct {
	db     *sql.DB
	node   *cluster.Node
	prices *local.Cache[string, int]
}

// run prints the replica's addresses, and leaves when its standard input ends.
func run(client bool) error {
	db, err := sql.Open("postgres", os.Getenv("REPLICA_DATABASE"))
	if err != nil {
		return err
	}
	cfg := cluster.Config{Client: client, Join: strings.Fields(os.Getenv("REPLICA_JOIN")), Logger: slog.Default()}
	var network network
	if !client {
		cfg.Bind, cfg.Fence = "127.0.0.1:0", 2
		*node.Behind(&cfg) = node.Env{Listen: network.listen, Dial: network.dial, Transport: network.gossip}
	}
	s := &service{db: db}
	if s.node, err = cluster.Start(context.Background(), cfg); err != nil {
		return err
	}
	s.prices, err = local.New(s.node, "prices", local.Options[string, int]{
		ChangeTimeout: 2 * time.Second,
		Load: func(ctx context.Context, id string) (price int, err error) {
			err = db.QueryRowContext(ctx, "SELECT price FROM products WHERE id = $1", id).Scan(&price)
			return price, err
		},
	})
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	go func() { log.Print(http.Serve(listener, s.routes(&network))) }() // ends with the process
	fmt.Println(listener.Addr(), "gossip="+s.node.GossipAddr())
	_, _ = io.Copy(io.Discard, os.Stdin) // the test holds the other end
	return s.node.Leave(context.Background())
}

func (s *service) routes(network *network) http.Handler {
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
	handle("GET /stats", func(*http.Request) (any, error) { return s.node.Stats(), nil })
	handle("GET /price/{id}", func(r *http.Request) (any, error) { return s.prices.Get(r.Context(), r.PathValue("id")) })
	handle("POST /raise/{id}", func(r *http.Request) (any, error) {
		return nil, s.raise(r.Context(), r.PathValue("id"), r.URL.Query().Has("die"))
	})
	handle("POST /cut/{on}", func(r *http.Request) (any, error) {
		network.setCut(r.PathValue("on") == "true")
		return nil, nil
	})
	return mux
}

// raise raises a price in a transaction. With die, the process is killed just after its commit.
func (s *service) raise(ctx context.Context, id string, die bool) error {
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, "UPDATE products SET price = price + 1 WHERE id = $1", id); err != nil {
		return err
	}
	return s.node.Change(ctx, func(ctx context.Context) error {
		if _, err := s.prices.Get(ctx, id); err != nil { // reads at the worst moment
			return err
		}
		err := tx.Commit()
		if err == nil && die {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {} // the signal is on its way
		}
		return err
	}, s.prices.ForKeys(id))
}
