package session_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/session"
)

func ExampleNew() {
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
	sessions, err := session.New(node, session.Options{})
	if err != nil {
		log.Panic(err)
	}

	now, granted := time.Now(), []string{"ReadOrder", "DeleteOrder"}
	readDatabase := func(token string) session.CachedSession {
		return session.CachedSession{
			Token: token, APIType: "admin", CacheExpiry: float64(now.Add(5 * time.Minute).Unix()),
			User: &session.CachedSessionUser{ChannelPermissions: []session.ChannelPermissions{{Permissions: granted}}},
		}
	}
	request := func(token string) {
		s, err := sessions.Get(ctx, token)
		if err != nil || s.Stale(now) { // without Stale, a revoked permission would stay for a day
			s = readDatabase(token)
			if err := sessions.Set(ctx, s); err != nil {
				log.Panic(err)
			}
		}
		fmt.Println(s.User.ChannelPermissions[0].Permissions)
	}

	request("c7c6749e")
	granted = []string{"ReadOrder"}
	request("c7c6749e") // from the cache
	now = now.Add(6 * time.Minute)
	request("c7c6749e")

	granted = nil
	if err := sessions.Clear(ctx); err != nil { // takes effect at once
		log.Panic(err)
	}
	request("c7c6749e")
	// Output:
	// [ReadOrder DeleteOrder]
	// [ReadOrder DeleteOrder]
	// [ReadOrder]
	// []
}

// A session keeps fields that this package does not know, in their place.
func ExampleCachedSession() {
	const doc = `{"cacheExpiry":1795465536.685,"id":"s1","token":"c7c6749e","expires":"2027-11-24T02:20:36.684Z","activeOrderId":null,"cart":{"lines":[7]}}`
	var s session.CachedSession
	if err := json.Unmarshal([]byte(doc), &s); err != nil {
		log.Fatal(err)
	}
	fmt.Println(s.ID, s.Expires.Year(), s.ActiveOrderID.IsNull())

	s.ActiveOrderID = session.NumberID(51)
	b, err := json.Marshal(s)
	fmt.Println(string(b), err)
	// Output:
	// s1 2027 true
	// {"cacheExpiry":1795465536.685,"id":"s1","token":"c7c6749e","expires":"2027-11-24T02:20:36.684Z","activeOrderId":51,"cart":{"lines":[7]}} <nil>
}

func ExampleCluster_DeleteUser() {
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
	sessions, err := session.New(node, session.Options{})
	if err != nil {
		log.Panic(err)
	}

	fromDatabase := session.CachedSession{Token: "c7c6749e", User: &session.CachedSessionUser{ID: session.NumberID(1)}}
	fmt.Println(sessions.Set(ctx, fromDatabase))
	s, err := sessions.Get(ctx, "c7c6749e")
	fmt.Println(s.User.ID, err)

	fmt.Println(sessions.DeleteUser(ctx, "1"))   // after they are deleted in the database
	fmt.Println(sessions.Set(ctx, fromDatabase)) // by a request that began before
	_, err = sessions.Get(ctx, "c7c6749e")
	fmt.Println(errors.Is(err, session.ErrNotFound))
	// Output:
	// <nil>
	// 1 <nil>
	// <nil>
	// <nil>
	// true
}
