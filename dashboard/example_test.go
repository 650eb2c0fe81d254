package dashboard_test

import (
	"context"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/dashboard"
)

// The page is at http://localhost:7948/peercache/. It has a port of its own, to which no proxy leads.
func ExampleNew() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()
	mux := http.NewServeMux()
	mux.Handle("/peercache/", dashboard.New(node, dashboard.Options{Sampler: true}))
	go func() {
		log.Print(http.ListenAndServe("localhost:7948", mux))
		stop()
	}()
	<-ctx.Done()
}
