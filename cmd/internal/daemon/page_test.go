//go:build long

package daemon

import (
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/browser"
	"github.com/peercache/peercache/tests/tools/testsecret"

	"github.com/peercache/peercache/tests/tools/slow"
)

// The page of a node with a token asks for it, also again after a wrong one.
func TestPageAsksForToken(t *testing.T) {
	slow.Programs(t)
	b := browser.Start(t)
	s := startTestNode(t, "n1")
	token := testsecret.New()
	s.srv.Config.Handler.(*api).token = token
	b.Open(s.srv.URL + "/")
	for _, given := range []string{"wrong", token} {
		b.Await(20*time.Second, `document.querySelector('#login').open`)
		for _, key := range given {
			b.Key(string(key))
		}
		b.Key("Enter")
	}
	b.Await(20*time.Second, `document.querySelector('#nodes tbody').innerText.includes('n1')`)
	b.Open(s.srv.URL + "/?again") // the tab remembers it
	b.Await(20*time.Second, `document.querySelector('#nodes tbody').innerText.includes('n1')`)
}
