// Shop shows how a web application uses peercache. From the top of the repository:
//
//	cd examples/shop && go run .
//
// This starts three replicas, and a proxy that sends each request to the next one.
//
//   - shop.go has the pages: login, profile and logout.
//   - ended.go tells an open page that its session has ended.
//   - live.go shows a changed name in the pages that are open.
//   - users.go reads the users from the database, through the cache.
//   - replica.go is what your program would do: it starts a node and a web server, and ends them in order.
//   - main.go does that three times in one process, so that one command is enough.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
)

func main() {
	slog.SetLogLoggerLevel(slog.LevelWarn) // show only warnings and errors
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Stdout); err != nil {
		log.Fatal(err)
	}
}

// run serves until ctx ends.
func run(ctx context.Context, out io.Writer) (err error) {
	dir, err := os.MkdirTemp("", "shop")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	replicas, err := startReplicas(ctx, filepath.Join(dir, "shop.db"))
	defer func() { err = errors.Join(err, stopReplicas(replicas)) }()
	if err != nil {
		return err
	}
	proxy, err := serve(newProxy(replicas))
	if err != nil {
		return err
	}
	defer proxy.Close()
	fmt.Fprintf(out, "Open http://%s and log in as ada with the password lovelace.\n", proxy.Addr)
	<-ctx.Done()
	var saved uint64
	for _, r := range replicas {
		saved += r.shop.saved()
	}
	fmt.Fprintf(out, "Database queries that the cache has saved: %d\n", saved)
	return nil
}

// startReplicas starts three replicas. If one fails, it returns those that run, and the error.
func startReplicas(ctx context.Context, database string) ([]*replica, error) {
	if err := createUsers(ctx, database); err != nil {
		return nil, err
	}
	var replicas []*replica
	var join []string // the first replica is alone, and warns of that
	for _, name := range []string{"replica-1", "replica-2", "replica-3"} {
		if err := setVariables(name, join); err != nil {
			return replicas, err
		}
		r, err := startReplica(ctx, database)
		if err != nil {
			return replicas, err
		}
		replicas = append(replicas, r)
		join = append(join, r.node.GossipAddr())
	}
	return replicas, nil
}

// setVariables configures the next replica, as your deployment would. So only one can start at a time.
func setVariables(name string, join []string) error {
	return errors.Join(
		os.Setenv("PEERCACHE_NAME", name),
		os.Setenv("PEERCACHE_BIND", "127.0.0.1:0"), // any free port
		os.Setenv("PEERCACHE_PEER", "127.0.0.1:0"),
		os.Setenv("PEERCACHE_JOIN", strings.Join(join, ",")),
	)
}

func stopReplicas(replicas []*replica) (err error) {
	for _, r := range replicas {
		err = errors.Join(err, r.stop())
	}
	return err
}

// newProxy returns a proxy that sends each request to the next replica.
func newProxy(replicas []*replica) http.Handler {
	var requests atomic.Uint64
	return &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		next := replicas[requests.Add(1)%uint64(len(replicas))]
		r.SetURL(&url.URL{Scheme: "http", Host: next.server.Addr})
		r.Out.Host = r.In.Host // the replica compares it with the site that a form comes from
	}}
}
