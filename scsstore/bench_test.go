package scsstore

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/clustertest"
)

func BenchmarkPageView(b *testing.B) {
	store, err := New(clustertest.Start(b, 1)[0], Options{})
	if err != nil {
		b.Fatal(err)
	}
	manager := scs.New()
	manager.Store, manager.Codec, manager.IdleTimeout = store, GobCodec{}, time.Hour
	end := time.Now().Add(time.Hour)
	session, _ := manager.Codec.Encode(end, map[string]any{"user": "ada"})
	if err := store.Commit("hit", session, end); err != nil {
		b.Fatal(err)
	}
	page := manager.LoadAndSave(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	connection := context.WithValue(b.Context(), http.LocalAddrContextKey, new(net.TCPAddr))
	for _, token := range []string{"hit", "miss"} {
		b.Run(token, func(b *testing.B) {
			r := httptest.NewRequest("GET", "/", nil)
			r.AddCookie(&http.Cookie{Name: "session", Value: token})
			b.ReportAllocs()
			for b.Loop() {
				ctx, cancel := context.WithCancel(connection)
				page.ServeHTTP(httptest.NewRecorder(), r.WithContext(ctx))
				cancel()
			}
		})
	}
}
