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

// The page is at http://127.0.0.1:8080/peercache/.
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
	http.Handle("/peercache/", dashboard.New(node, dashboard.Options{Sampler: true}))
	go func() {
		log.Print(http.ListenAndServe("127.0.0.1:8080", nil))
		stop()
	}()
	<-ctx.Done()
}
