package fiberstore_test

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
)

func Example() {
	node, err := cluster.Start(context.Background(), cluster.Config{}) // alone; Join names the other replicas
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()
	storage, err := fiberstore.New(node, fiberstore.Options{UserKey: "user"})
	if err != nil {
		log.Panic(err)
	}

	var session bytes.Buffer
	if err := gob.NewEncoder(&session).Encode(map[any]any{"user": "Ada"}); err != nil {
		log.Panic(err)
	}

	// With session.Config{Storage: storage}, Fiber makes these calls. At a login, Regenerate has drawn a new ID.
	login := storage.Set("id", session.Bytes(), time.Hour)
	logout := storage.Delete("id")
	slowRequest := storage.Set("id", session.Bytes(), time.Hour)
	data, err := storage.Get("id")
	fmt.Println("logged in:", data != nil, errors.Join(login, logout, err))
	fmt.Println("refused:", errors.Is(slowRequest, cluster.ErrDeleted))
	// Output:
	// logged in: false <nil>
	// refused: true
}

func ExampleNewPlain() {
	node, err := cluster.Start(context.Background(), cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()
	storage, err := fiberstore.NewPlain(node, fiberstore.PlainOptions{})
	if err != nil {
		log.Panic(err)
	}

	// With limiter.Config{Storage: storage, LimiterMiddleware: limiter.AtomicFixedWindow{}}, Fiber makes this call.
	for range 2 {
		hits, _, err := storage.IncrementWithContext(context.Background(), "192.0.2.1", 1, time.Minute)
		fmt.Println(hits, err)
	}
	// Output:
	// 1 <nil>
	// 2 <nil>
}
