package scsstore_test

import (
	"context"
	"fmt"
	"log"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/scsstore"
)

// Ada has logged in on two devices, and logs out the other one.
func ExampleStore_EndOtherSessions() {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{}) // alone; Join names the other replicas
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()
	store, err := scsstore.New(node, scsstore.Options{UserKey: "user"})
	if err != nil {
		log.Panic(err)
	}
	manager := scs.New()
	manager.Store, manager.Codec = store, scsstore.GobCodec{}

	var request context.Context // LoadAndSave does this for each request
	for _, device := range []string{"phone", "laptop"} {
		if request, err = manager.Load(ctx, ""); err != nil {
			log.Panic(err)
		}
		if err := manager.RenewToken(request); err != nil { // as at every login
			log.Panic(err)
		}
		manager.Put(request, "user", "ada")
		manager.Put(request, "device", device)
		if _, _, err := manager.Commit(request); err != nil {
			log.Panic(err)
		}
	}

	if err := store.EndOtherSessions(request, "ada", manager.Token(request)); err != nil {
		log.Panic(err) // the phone may still be logged in
	}
	list, err := store.Sessions(request, "ada", manager.Token(request))
	if err != nil {
		log.Panic(err)
	}
	for _, s := range list {
		fmt.Println(s.Values["device"], s.Current)
	}
	// Output: laptop true
}
