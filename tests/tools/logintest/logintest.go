// Package logintest plays logins and logouts on three replicas of a web application, to test a
// session store.
package logintest

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

// App returns the application of one replica. It serves four paths: /login makes a session for
// Ada, /logout deletes it, /user answers with the user's name or nothing, and /slow changes the
// session after work has returned.
type App func(node *cluster.Node, work func()) http.Handler

// Play logs in on one replica, and out on another. Then all must agree.
func Play(t *testing.T, app App) {
	began, goOn := make(chan struct{}), make(chan struct{})
	work := func() {
		close(began)
		<-goOn
	}
	var urls []string
	for _, n := range clustertest.Start(t, 3) {
		s := httptest.NewServer(app(n, work))
		t.Cleanup(s.Close)
		urls = append(urls, s.URL)
	}
	site, err := url.Parse(urls[0])
	if err != nil {
		t.Fatal(err)
	}
	jar, err := cookiejar.New(nil) // sends a cookie to all ports of a host
	if err != nil {
		t.Fatal(err)
	}
	browser := &http.Client{Jar: jar}
	t.Cleanup(browser.CloseIdleConnections)
	get := func(replica int, path string) string {
		res, err := browser.Get(urls[replica] + path)
		if err != nil {
			t.Error(err)
			return ""
		}
		defer res.Body.Close()
		body, err := io.ReadAll(res.Body)
		if err != nil || res.StatusCode != http.StatusOK {
			t.Errorf("%s: %s, %v", path, res.Status, err)
		}
		return string(body)
	}
	want := func(user string) {
		t.Helper()
		for i := range urls {
			if got := get(i, "/user"); got != user {
				t.Errorf("on replica %d %q is logged in, want %q", i, got, user)
			}
		}
	}

	get(0, "/login")
	want("Ada")
	get(2, "/logout")
	want("")

	// A request begins before the logout, and saves its session afterwards.
	get(0, "/login")
	before := jar.Cookies(site)
	over := make(chan struct{})
	go func() { // ends with the request
		defer close(over)
		get(1, "/slow")
	}()
	<-began
	get(2, "/logout")
	close(goOn)
	<-over
	want("")
	jar.SetCookies(site, before) // as another tab still sends it
	want("")
	get(1, "/login")
	want("Ada")
}
