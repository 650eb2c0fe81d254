//go:build long

package main

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/scsstore"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestDeleteCookieToken(t *testing.T) {
	for _, hashed := range []bool{false, true} {
		manager := scs.New() // starts a goroutine that never ends
		synctest.Test(t, func(t *testing.T) {
			store, err := scsstore.New(clustertest.Start(t, 1)[0], scsstore.Options{})
			must(t, err)
			manager.Store, manager.HashTokenInStore = store, hashed
			login, err := manager.Load(t.Context(), "")
			must(t, err)
			token, _, err := manager.Commit(login)
			must(t, err)

			for _, c := range []struct {
				cookie string
				left   int
			}{{"other", 1}, {manager.Cookie.Name, 0}} {
				r := httptest.NewRequest("POST", "/logout", nil)
				r.AddCookie(&http.Cookie{Name: c.cookie, Value: token})
				must(t, deleteCookieToken(r, manager, store))
				if all, err := store.All(); err != nil || len(all) != c.left {
					t.Errorf("hashed %v, %+v: %d sessions are left, error %v", hashed, c, len(all), err)
				}
			}
		})
	}
}
