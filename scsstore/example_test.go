package scsstore_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/scsstore"
)

func Example() {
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

	mux := http.NewServeMux()
	mux.HandleFunc("/login", func(w http.ResponseWriter, r *http.Request) {
		if err := manager.RenewToken(r.Context()); err != nil {
			http.Error(w, "try again", http.StatusServiceUnavailable)
			return
		}
		manager.Put(r.Context(), "user", r.FormValue("user"))
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "Hello %s", manager.GetString(r.Context(), "user"))
	})
	handler := manager.LoadAndSave(mux)

	login := httptest.NewRecorder()
	handler.ServeHTTP(login, httptest.NewRequest("POST", "/login?user=Ada", nil))
	hello, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)
	r.AddCookie(login.Result().Cookies()[0])
	handler.ServeHTTP(hello, r)
	fmt.Println(hello.Body)
	// Output: Hello Ada
}
