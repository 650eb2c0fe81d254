package gorillastore_test

import (
	"context"
	"fmt"
	"log"
	"net/http/httptest"

	"github.com/gorilla/securecookie"
	"github.com/gorilla/sessions"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gorillastore"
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
	store, err := gorillastore.New(node, "sessions", securecookie.GenerateRandomKey(32))
	if err != nil {
		log.Panic(err)
	}
	store.UserKey = "user"

	var session *sessions.Session
	for _, device := range []string{"phone", "laptop"} {
		r := httptest.NewRequest("POST", "/login", nil)
		if session, err = store.Get(r, "login"); err != nil {
			log.Panic(err)
		}
		if err := store.Renew(r, session); err != nil { // as at every login
			log.Panic(err)
		}
		session.Values["user"], session.Values["device"] = "ada", device
		if err := session.Save(r, httptest.NewRecorder()); err != nil {
			log.Panic(err)
		}
	}

	if err := store.EndOtherSessions(ctx, "ada", session.ID); err != nil {
		log.Panic(err) // the phone may still be logged in
	}
	list, err := store.Sessions(ctx, "ada", session.ID)
	if err != nil {
		log.Panic(err)
	}
	for _, s := range list {
		fmt.Println(s.Values["device"], s.Current)
	}
	// Output: laptop true
}
