package scsstore_test

import (
	"context"
	"fmt"
	"log"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/scsstore"
)

// SessionManager.Iterate uses AllCtx. Here it logs a user out on all devices.
func ExampleStore_AllCtx() {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()
	manager := scs.New()
	manager.Codec = scsstore.GobCodec{}
	if manager.Store, err = scsstore.New(node, scsstore.Options{UserKey: "user"}); err != nil {
		log.Panic(err)
	}
	for _, user := range []string{"Ada", "Bob", "Ada"} {
		session, err := manager.Load(ctx, "")
		if err != nil {
			log.Panic(err)
		}
		if err := manager.RenewToken(session); err != nil { // as at every login
			log.Panic(err)
		}
		manager.Put(session, "user", user)
		if _, _, err := manager.Commit(session); err != nil {
			log.Panic(err)
		}
	}

	err = manager.Iterate(ctx, func(session context.Context) error {
		if user := manager.GetString(session, "user"); user != "Ada" {
			fmt.Println(user, "stays")
			return nil
		}
		return manager.Destroy(session)
	})
	fmt.Println(err)
	// Output:
	// Bob stays
	// <nil>
}
