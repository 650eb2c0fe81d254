//go:build long

package dashboard

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/browser"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// awaitText waits until the visible text of an element contains some words.
func awaitText(b *browser.Browser, selector, words string) {
	b.Await(time.Minute, fmt.Sprintf(`document.querySelector(%q)?.innerText.includes(%q) ?? false`, selector, words))
}

// A new user stores, reads and clears a few keys, and sees only what is in use.
func TestPageOfANewUser(t *testing.T) {
	slow.Programs(t)
	nodes := clustertest.Start(t, 3)
	var page http.Handler
	for _, n := range nodes {
		page = New(n, Options{})
	}
	server := httptest.NewServer(onOwnPort(page))
	defer server.Close()
	b := browser.Start(t)
	b.Look(1280, false)
	b.Open(server.URL + "/")
	awaitText(b, "#headline", "No trouble")
	awaitText(b, "#benefit", "No reads yet")
	awaitText(b, "#capacity", "Nothing is cached yet")

	users := harness.OpenBytes(t, nodes[0], "users")
	harness.CheckAll(t, users, harness.FillCache(t, users, leastReads))
	awaitText(b, "#benefit", "100 hits in 100 reads")
	awaitText(b, "#capacity", "Big enough so far")
	wantColumns := func(want string) {
		b.Await(time.Minute, fmt.Sprintf(`[...document.querySelectorAll('#table thead th')].filter(e => e.offsetWidth).map(e => e.textContent).join() === %q`, want))
	}
	wantColumns("Name,Entries,Memory,Hit ratio,Hits")

	var shown string
	b.Eval(`document.body.innerText`, &shown)
	for _, unused := range []string{"sampler", "Verify", "zone", "Local caches", "Calls per second", "slots"} {
		if strings.Contains(shown, unused) {
			t.Errorf("the page says %q:\n%s", unused, shown)
		}
	}
	for _, m := range nodes[0].Members() {
		b.Eval(rowOf(m.Name), &shown)
		if !strings.Contains(shown, m.Gossip) || strings.Contains(shown, m.Peer) {
			t.Errorf("the row of %+v is %q", m, shown)
		}
	}

	b.Eval(`document.querySelector('#charts summary').click() ?? ''`, &shown)
	if err := users.Clear(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantColumns("Name,Hit ratio,Hits")
	awaitText(b, "#charts", "Calls per second")
	b.Eval(`document.body.dataset.old = 'yes'`, &shown)
	b.Open(server.URL + "/")
	b.Await(time.Minute, `!document.body.dataset.old && document.querySelector('#charts').open && !document.querySelector('#hot').open`)
	if problems, _ := b.Seen(); len(problems) > 0 {
		t.Errorf("the browser complains: %q", problems)
	}
}

// Behind a load balancer, a node of the last release may answer the page of this one.
func TestPageWithTheStateOfTheLastRelease(t *testing.T) {
	slow.Programs(t)
	node := clustertest.Start(t, 1)[0]
	d := New(node, Options{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/state" {
			onOwnPort(d).ServeHTTP(w, r)
			return
		}
		answer := httptest.NewRecorder()
		onOwnPort(d).ServeHTTP(answer, r)
		_, _ = strings.NewReplacer(`"job_table"`, `"x"`).WriteString(w, answer.Body.String())
	}))
	defer server.Close()
	b := browser.Start(t)
	b.Open(server.URL + "/")
	awaitText(b, "#contact", "live")
	awaitText(b, "#nodes", "this page")
}
