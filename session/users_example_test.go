package session_test

import (
	"context"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/session"
)

func ExampleCluster_EndOtherSessions() {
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
	ada := &session.CachedSessionUser{ID: session.NumberID(1)}
	for i, token := range []string{"c7c6749e", "618fc53e"} {
		if err := sessions.Store(ctx, session.CachedSession{ID: session.NumberID(int64(i)), Token: token, User: ada}); err != nil {
			log.Panic(err)
		}
	}

	fmt.Println(sessions.EndOtherSessions(ctx, "1", "618fc53e")) // after they are deleted in the database
	list, err := sessions.Sessions(ctx, "1", "618fc53e")
	if err != nil {
		log.Panic(err)
	}
	for _, s := range list {
		fmt.Println(s.DatabaseID, s.Current)
	}
	// Output:
	// <nil>
	// 1 true
}
