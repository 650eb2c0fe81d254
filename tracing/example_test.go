package tracing_test

import (
	"context"
	"log"

	"go.opentelemetry.io/otel"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tracing"
)

func ExampleNew() {
	node, err := cluster.Start(context.Background(), cluster.Config{
		Observer: tracing.New(otel.GetTracerProvider()),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()
}
