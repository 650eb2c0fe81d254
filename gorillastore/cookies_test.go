package gorillastore

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/gorilla/securecookie"
	"github.com/gorilla/sessions"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

var shopURL = &url.URL{Scheme: "https", Host: "shop.example.com", Path: "/"}

// browser keeps one cookie for each name, Domain and Path, and sends the oldest first.
type browser struct {
	t     *testing.T
	store *Store
	jar   *cookiejar.Jar
}

func newBrowser(t *testing.T, s *Store) browser {
	jar, err := cookiejar.New(nil)
	check(t, err)
	return browser{t, s, jar}
}

func (b browser) visit(handler func(*http.Request, http.ResponseWriter, *sessions.Session) error) {
	b.t.Helper()
	r, w := served(b.t, b.jar.Cookies(shopURL)...), httptest.NewRecorder()
	session, err := b.store.Get(r, "login")
	check(b.t, err)
	check(b.t, handler(r, w, session))
	b.jar.SetCookies(shopURL, w.Result().Cookies())
}

func (b browser) logIn(user string) {
	b.t.Helper()
	b.visit(func(r *http.Request, w http.ResponseWriter, session *sessions.Session) error {
		check(b.t, b.store.Renew(r, session))
		session.Values["user"] = user
		return session.Save(r, w)
	})
}

func (b browser) logOut() {
	b.t.Helper()
	b.visit(func(r *http.Request, w http.ResponseWriter, session *sessions.Session) error {
		session.Options.MaxAge = -1
		return session.Save(r, w)
	})
}

func (b browser) want(user any) {
	b.t.Helper()
	var got any
	b.visit(func(_ *http.Request, _ http.ResponseWriter, session *sessions.Session) error {
		got = session.Values["user"]
		return nil
	})
	if got != user {
		b.t.Errorf("with %d cookies, the user is %v, want %v", len(b.jar.Cookies(shopURL)), got, user)
	}
}

func TestSeveralCookiesOfOneName(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		s := open(t, clustertest.Start(t, 1)[0])

		t.Log("a deploy changes the Domain")
		for _, domains := range [][2]string{{"", "example.com"}, {"example.com", ""}} {
			b := newBrowser(t, s)
			s.Options.Domain = domains[0]
			b.logIn("ada")
			s.Options.Domain = domains[1]
			b.want("ada")
			for _, user := range []string{"bob", "eve"} {
				b.logIn(user)
				b.want(user)
			}
			b.logOut()
			b.want(nil)
		}

		t.Log("other applications have cookies of the same name")
		b := newBrowser(t, s)
		b.jar.SetCookies(shopURL, []*http.Cookie{{Name: "login", Value: "theirs", Domain: "example.com", Path: "/"}})
		b.logIn("ada")
		b.want("ada")
		var cookies []*http.Cookie
		for range 10 {
			cookies = append(cookies, &http.Cookie{Name: "login", Value: "theirs"})
		}
		session, err := s.Get(served(t, append(cookies, b.jar.Cookies(shopURL)...)...), "login")
		if err != nil || session.Values["user"] != "ada" {
			t.Errorf("behind many other cookies, the session has %v, error %v", session.Values, err)
		}

		t.Log("a login or a logout ends the sessions of both cookies")
		for _, end := range []func(browser){browser.logOut, func(b browser) { b.logIn("eve") }} {
			b := newBrowser(t, s)
			first := begin(t, s, nil).saveValues(values{"user": "ada"})
			second := begin(t, s, nil).saveValues(values{"user": "bob"})
			second.Domain = "example.com"
			b.jar.SetCookies(shopURL, []*http.Cookie{first, second})
			b.want("ada")
			end(b)
			wantUser(t, s, first, nil)
			wantUser(t, s, second, nil)
		}

		t.Log("deleting another device's session spares the caller's")
		cookie := begin(t, s, nil).saveValues(values{"user": "ada"})
		other, err := s.Get(served(t, cookie), "login")
		check(t, err)
		b.visit(func(r *http.Request, _ http.ResponseWriter, _ *sessions.Session) error { return s.Renew(r, other) })
		b.want("ada")
		wantUser(t, s, cookie, nil)
	})
}

func TestTooManyCookiesHideNoSessionSilently(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		s := open(t, clustertest.Start(t, 1)[0])
		var ended []*http.Cookie
		for i := range maxIDs {
			value, err := securecookie.EncodeMulti("login", fmt.Sprint("ended", i), s.codecs...)
			check(t, err)
			ended = append(ended, &http.Cookie{Name: "login", Value: value})
		}
		cookie := begin(t, s, nil).saveValues(values{"user": "ada"})
		r := served(t, append(ended, cookie)...)
		session, err := s.Get(r, "login")
		if logoutErr := drop(r, session); err == nil || logoutErr == nil {
			t.Errorf("Get returns %v, and the logout %v", err, logoutErr)
		}

		t.Log("a logout with as many cookies as the limit works")
		r = served(t, append(ended[1:], cookie, cookie)...)
		session, err = s.Get(r, "login")
		check(t, err)
		check(t, drop(r, session))
		wantUser(t, s, cookie, nil)
	})
}
