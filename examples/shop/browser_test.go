package main

import (
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/browser"

	"github.com/peercache/peercache/tests/tools/slow"
)

// A user logs in on one replica, is known on the next, and logs out on the third. A slow request, which
// began before, brings nothing back.
func TestBrowser(t *testing.T) {
	slow.Programs(t)
	b := browser.Start(t)
	all := start(t)
	open := func(r *replica, form string) {
		t.Helper()
		b.Open("http://" + r.server.Addr)
		b.Await(10*time.Second, `document.querySelector("`+form+`")`)
	}
	open(all[0], "#login input:focus") // the browser sets the focus a moment after it has the form
	for _, key := range []string{"a", "d", "a", "Tab", "l", "o", "v", "e", "l", "a", "c", "e", "Enter"} {
		b.Key(key)
	}
	b.Await(10*time.Second, `document.querySelector("h1").innerText == "Hello Ada Lovelace"`)
	open(all[1], "#profile")

	release := hold(t, all[1])
	b.Eval(`void fetch("/profile", {method: "POST", keepalive: true, body: new URLSearchParams({name: "Ada"})})`, nil)
	await(t, "the slow request", all[1].isSlow)
	open(all[2], "#logout")
	b.Eval(`document.querySelector("#logout button").click()`, nil)
	b.Await(10*time.Second, `document.querySelector("#login")`)
	release()
	await(t, "the slow request saves its session", func() bool { return all[1].refused() == 1 })
	for _, r := range all {
		open(r, "#login")
	}
	if problems, _ := b.Seen(); len(problems) > 0 {
		t.Errorf("the browser complains: %q", problems)
	}
}
