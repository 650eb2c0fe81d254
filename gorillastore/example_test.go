package gorillastore_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gorillastore"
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
	store, err := gorillastore.New(node, "sessions", []byte("a key of 32 random bytes"))
	if err != nil {
		log.Panic(err)
	}
	store.UserKey = "user"

	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		session, err := store.Get(r, "login")
		if err != nil {
			http.Error(w, "try again", http.StatusServiceUnavailable)
			return
		}
		if user := r.FormValue("user"); user != "" {
			if err := store.Renew(r, session); err != nil { // somebody else may know the cookie from before
				http.Error(w, "try again", http.StatusServiceUnavailable)
				return
			}
			gorillastore.EndWithBrowser(session, r.FormValue("remember") == "")
			session.Values["user"] = user
			err = session.Save(r, w)
		}
		fmt.Println("Hello", session.Values["user"], err)
	})
	login := httptest.NewRecorder()
	handler.ServeHTTP(login, httptest.NewRequest("POST", "/?user=Ada", nil))
	r := httptest.NewRequest("GET", "/", nil)
	r.AddCookie(login.Result().Cookies()[0])
	handler.ServeHTTP(httptest.NewRecorder(), r)
	// Output:
	// Hello Ada <nil>
	// Hello Ada <nil>
}
