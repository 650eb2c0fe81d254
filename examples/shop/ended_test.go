package main

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/browser"
	"github.com/peercache/peercache/tests/tools/slow"
)

func (r *replica) waiters() int { return r.node.Stats().Caches["scs"].Waiters }

// A page that is open on one replica notices the logout on another. A change of the session, and a
// replica that leaves, do not disturb it.
func TestBrowserNoticesLogout(t *testing.T) {
	slow.Programs(t)
	b := browser.Start(t)
	all := start(t)
	b.Open("http://" + all[0].server.Addr)
	b.Await(time.Minute, `document.querySelector("#login")`)
	b.Eval(`fetch("/login", {method: "POST", body: new URLSearchParams("login=ada&password=lovelace")}).then(() => 0)`, nil)
	b.Open("http://" + all[0].server.Addr)
	b.Await(time.Minute, `document.querySelector("#profile")`)
	await(t, "the page waits", func() bool { return all[0].waiters() == 1 })

	other := newVisitor(t) // another tab, with the same cookie
	sessions, err := all[1].shop.store.All()
	if err != nil || len(sessions) != 1 {
		t.Fatalf("%d sessions, %v", len(sessions), err)
	}
	for token := range sessions {
		other.Jar.SetCookies(&url.URL{Scheme: "http", Host: all[1].server.Addr}, []*http.Cookie{{Name: "session", Value: token}})
	}
	await(t, "the replica sees a change of the session", func() bool {
		other.post(all[1], "/profile", "name", "Ada", "town", "London")
		return all[0].node.Stats().Caches["scs"].WaitsWoken > 0
	})
	b.Await(time.Minute, `document.querySelector("#hello").textContent == "Hello Ada"`)
	if err := all[2].node.Leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	b.Await(time.Minute, `document.querySelector("#profile")`)

	other.post(all[1], "/logout")
	b.Await(time.Minute, `document.querySelector("#ended") && !document.body.innerText.includes("Ada")`)
	if problems, _ := b.Seen(); len(problems) > 0 {
		t.Errorf("the browser complains: %q", problems)
	}
}

// A replica that stops ends the requests that wait, and does not say that their sessions have ended.
func TestStopIsNoLogout(t *testing.T) {
	all, v := start(t), newVisitor(t)
	ended := func() string { return v.read(v.Get("http://" + all[0].server.Addr + "/ended")) }
	if got := ended(); got != "ended" {
		t.Errorf("without a session: %q", got)
	}
	v.post(all[1], "/login", "login", "ada", "password", "lovelace")
	answer := make(chan string)
	go func() { answer <- ended() }()
	await(t, "the request waits", func() bool { return all[0].waiters() == 1 })
	if err := all[0].stop(); err != nil {
		t.Error(err)
	}
	if got := <-answer; got != "" {
		t.Errorf("after the stop: %q", got)
	}
}
