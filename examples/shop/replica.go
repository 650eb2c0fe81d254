package main

import (
	"context"
	"database/sql"
	"errors"
	"log"
	"net"
	"net/http"
	"time"

	"github.com/peercache/peercache/cluster"
)

// replica is one program that serves the shop.
type replica struct {
	db     *sql.DB
	node   *cluster.Node
	shop   *shop
	server *http.Server
}

func startReplica(ctx context.Context, database string) (*replica, error) {
	config, err := cluster.ConfigFromEnv()
	if err != nil {
		return nil, err
	}
	db, err := openDatabase(database)
	if err != nil {
		return nil, err
	}
	node, err := cluster.Start(ctx, config)
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	r := &replica{db: db, node: node}
	if r.shop, err = newShop(node, db); err == nil {
		r.server, err = serve(r.shop.handler())
	}
	if err != nil {
		return nil, errors.Join(err, node.Leave(context.Background()), db.Close())
	}
	return r, nil
}

// stop ends the requests first, because they need the cache. Then the node gives its entries to
// the others.
func (r *replica) stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), 25*time.Second)
	defer cancel()
	r.shop.endings.stop()
	return errors.Join(r.server.Shutdown(ctx), r.node.Leave(ctx), r.db.Close())
}

// serve starts a web server on a free port.
func serve(h http.Handler) (*http.Server, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	server := &http.Server{
		Addr: ln.Addr().String(), Handler: h,
		ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second, IdleTimeout: time.Minute,
	}
	go func() { // ends with Shutdown or Close
		if err := server.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
			log.Print(err)
		}
	}()
	return server, nil
}
