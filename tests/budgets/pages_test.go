//go:build !race

package budgets

import (
	"bytes"
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/scsstore"
)

type profile struct {
	Name  string
	Roles []string
}

// oneOrder is the codec of one session that never changes. gob writes a map in any order, and a save with other bytes than
// the stored ones takes further allocations. So Encode does its work, and returns the first result.
type oneOrder struct {
	scsstore.GobCodec
	first []byte
}

func (c *oneOrder) Encode(deadline time.Time, values map[string]any) ([]byte, error) {
	b, err := c.GobCodec.Encode(deadline, values)
	if c.first == nil {
		c.first = b
	}
	return c.first, err
}

// openPages returns pages that show the session's user. A POST logs that user in.
func openPages(n *cluster.Node, idle scs.Codec) map[string]http.Handler {
	gob.Register(profile{})
	return map[string]http.Handler{
		"plain":   scsPage(n, "plain", scsstore.GobCodec{}, 0, "customer"),
		"idle":    scsPage(n, "idle", idle, 30*time.Minute, profile{"Ada", []string{"customer"}}),
		"gorilla": gorillaPage(n),
	}
}

func scsPage(n *cluster.Node, name string, codec scs.Codec, idle time.Duration, details any) http.Handler {
	m := &scs.SessionManager{ // scs.New would start a goroutine
		Store: must(scsstore.New(n, scsstore.Options{Name: name, UserKey: "user"})), Codec: codec,
		Lifetime: time.Hour, IdleTimeout: idle, Cookie: scs.SessionCookie{Name: "session"},
	}
	return m.LoadAndSave(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			m.Put(r.Context(), "user", "ada")
			m.Put(r.Context(), "details", details)
		}
		must(io.WriteString(w, m.GetString(r.Context(), "user")))
	}))
}

func gorillaPage(n *cluster.Node) http.Handler {
	store := must(gorillastore.New(n, "gorilla", value[:32]))
	store.UserKey = "user"
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		session := must(store.Get(r, "session"))
		if r.Method == http.MethodPost {
			session.Values["user"], session.Values["details"] = "ada", "customer"
			check(session.Save(r, w))
		}
		must(io.WriteString(w, session.Values["user"].(string)))
	})
}

// logIn returns a request with a session's cookie for each page.
func logIn(pages map[string]http.Handler) map[string]*http.Request {
	visits := make(map[string]*http.Request)
	for name, page := range pages {
		response := httptest.NewRecorder()
		page.ServeHTTP(response, httptest.NewRequest(http.MethodPost, "/", nil))
		visits[name] = httptest.NewRequest(http.MethodGet, "/", nil)
		visits[name].AddCookie(response.Result().Cookies()[0])
	}
	return visits
}

func (r replica) view(ctx context.Context, page string) {
	response := httptest.NewRecorder()
	r.pages[page].ServeHTTP(response, r.visits[page].WithContext(ctx))
	if !bytes.Equal(response.Body.Bytes(), []byte("ada")) {
		panic(fmt.Sprintf("the page %s shows %q", page, response.Body))
	}
}
