package dashboard_test

import (
	"context"
	"log"
	"net/http"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/dashboard"
)

// The page is at http://127.0.0.1:8080/peercache/.
func ExampleNew() {
	node, err := cluster.Start(context.Background(), cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()
	http.Handle("/peercache/", dashboard.New(node, dashboard.Options{Sampler: true}))
	log.Print(http.ListenAndServe("127.0.0.1:8080", nil))
}
