package gorillastore

import (
	"bytes"
	"encoding/gob"
	"errors"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/securecookie"
	"github.com/gorilla/sessions"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

// request is a request that has called Get.
type request struct {
	*sessions.Session
	t      *testing.T
	r      *http.Request
	getErr error
}

// begin begins a request with a cookie, which may be nil.
func begin(t *testing.T, s sessions.Store, cookie *http.Cookie) *request {
	q := &request{t: t, r: httptest.NewRequest("GET", "/", nil)}
	if cookie != nil {
		q.r.AddCookie(cookie)
	}
	q.Session, q.getErr = s.Get(q.r, "login")
	return q
}

// trySave returns the cookie that Save has set, or nil.
func (q *request) trySave() (*http.Cookie, error) {
	w := httptest.NewRecorder()
	err := q.Save(q.r, w)
	if cookies := w.Result().Cookies(); len(cookies) > 0 {
		return cookies[0], err
	}
	return nil, err
}

func (q *request) save(maxAge int) *http.Cookie {
	q.t.Helper()
	q.Options.MaxAge = maxAge
	cookie, err := q.trySave()
	if err != nil || cookie == nil {
		q.t.Fatalf("Save: cookie %v, error %v", cookie, err)
	}
	return cookie
}

func (q *request) login(maxAge int) *http.Cookie {
	q.t.Helper()
	q.Values["user"] = "Ada"
	return q.save(maxAge)
}

// wantUser checks who a cookie belongs to. nil stands for no session.
func wantUser(t *testing.T, s sessions.Store, cookie *http.Cookie, user any) {
	t.Helper()
	if q := begin(t, s, cookie); q.getErr != nil || q.Values["user"] != user || q.IsNew != (user == nil) {
		t.Errorf("%v is logged in, want %v; new %v, error %v", q.Values["user"], user, q.IsNew, q.getErr)
	}
}

func wantTTL(t *testing.T, s *Store, id string, want time.Duration) {
	t.Helper()
	if item, err := s.c.Read(t.Context(), id); err != nil || (time.Until(item.Expires)-want).Abs() > time.Minute {
		t.Errorf("the entry ends in %v, want %v; error %v", time.Until(item.Expires), want, err)
	}
}

// For these options the cookies have the same attributes as those of gorilla's CookieStore.
func TestLikeCookieStore(t *testing.T) {
	ours, theirs := open(t, clustertest.Start(t, 1)[0]), sessions.NewCookieStore([]byte("secret-key"))
	for _, o := range []sessions.Options{
		{Path: "/", HttpOnly: true},
		{Path: "/a", Domain: "shop.example", MaxAge: 3600, Secure: true, Partitioned: true, SameSite: http.SameSiteStrictMode},
		{MaxAge: math.MaxInt},
	} {
		ours.Options, theirs.Options = &o, &o
		var got [2]string
		for i, s := range []sessions.Store{ours, theirs} {
			cookie := begin(t, s, nil).login(o.MaxAge)
			next := begin(t, s, cookie)
			if len(next.Values) != 1 || *next.Options != o {
				t.Errorf("%T: read %v with %+v", s, next.Values, next.Options)
			}
			cookie = next.save(o.MaxAge)
			wantUser(t, s, cookie, "Ada")
			cookie.Value, cookie.Expires = "", time.Time{}
			got[i] = cookie.String()
		}
		if got[0] != got[1] {
			t.Errorf("the cookie is %q, want %q", got[0], got[1])
		}
	}
}

func TestStoreOfBrowserCookies(t *testing.T) {
	s := open(t, clustertest.Start(t, 1)[0])
	s.Options = &sessions.Options{Path: "/", HttpOnly: true}
	q := begin(t, s, nil)
	cookie := q.login(0)
	wantTTL(t, s, q.ID, DefaultBrowserTTL)
	s.BrowserTTL = time.Hour
	q.save(0)
	wantTTL(t, s, q.ID, time.Hour)

	begin(t, s, cookie).save(7200) // remember me
	later := begin(t, s, cookie)
	if again, err := later.trySave(); err != nil || again.MaxAge < 7100 || again.MaxAge > 7200 {
		t.Errorf("the next Save of a remembered session: %v, error %v", again, err)
	}
	wantTTL(t, s, q.ID, 2*time.Hour)

	later.Options.MaxAge = 0
	for range 2 { // a middleware may save once more
		if ended, err := later.trySave(); err != nil || ended.MaxAge >= 0 {
			t.Errorf("after a change to 0: cookie %v, error %v", ended, err)
		}
	}
	wantUser(t, s, cookie, nil)
}

func TestEndWithBrowser(t *testing.T) {
	s := open(t, clustertest.Start(t, 1)[0])
	s.BrowserTTL, s.AlwaysWait = 2*time.Hour, true // each save is checked at once
	q := begin(t, s, nil)
	EndWithBrowser(q.Session, true)
	cookie := q.login(3600)
	wantTTL(t, s, q.ID, time.Hour)
	later := begin(t, s, cookie)
	for _, c := range []*http.Cookie{cookie, later.save(s.Options.MaxAge)} {
		if c.MaxAge != 0 || !c.Expires.IsZero() {
			t.Errorf("the cookie is %v", c)
		}
	}
	wantTTL(t, s, q.ID, 2*time.Hour)
	wantUser(t, s, cookie, "Ada")
	EndWithBrowser(later.Session, false)
	if c := later.save(3600); c.MaxAge != 3600 {
		t.Errorf("the cookie is %v", c)
	}
}

func TestLoginGetsNewID(t *testing.T) {
	s := open(t, clustertest.Start(t, 1)[0])
	for name, end := range map[string]func(*request){
		"MaxAge -1": func(q *request) { q.save(-1) },
		"MaxAge 0":  func(q *request) { q.save(0) },
		"Renew": func(q *request) {
			if err := s.Renew(q.r, q.Session); err != nil {
				t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			guest := begin(t, s, nil)
			guest.Values["cart"] = 7
			before := guest.save(3600)
			q := begin(t, s, before)
			end(q)
			after := q.login(3600)
			wantUser(t, s, after, "Ada")
			wantUser(t, s, before, nil)
			if cart := begin(t, s, after).Values["cart"]; cart != 7 {
				t.Errorf("the cart is %v", cart)
			}
		})
	}
}

func TestSaveOfSessionThatIsGone(t *testing.T) {
	nodes := clustertest.Start(t, 2)
	a, b := open(t, nodes[0]), open(t, nodes[1])
	for _, c := range []struct {
		name             string
		remove           func(*request) error
		want             error
		certain, inDoubt uint64
	}{
		{"deleted", func(q *request) error { q.save(-1); return nil }, nil, 1, 0},
		{"expired", func(q *request) error { return a.c.Touch(t.Context(), q.ID, 1) }, ErrGone, 0, 1},
		{"cleared", func(*request) error { return a.c.Clear(t.Context()) }, ErrGone, 0, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			q := begin(t, a, nil)
			cookie := q.login(3600)
			slow, before := begin(t, b, cookie), b.c.Stats()
			if err := c.remove(q); err != nil {
				t.Fatal(err)
			}
			if set, err := slow.trySave(); set != nil || !errors.Is(err, c.want) {
				t.Errorf("cookie %v, error %v; want none and %v", set, err, c.want)
			}
			wantUser(t, a, cookie, nil)
			after := b.c.Stats()
			if after.RefusedDeleted-before.RefusedDeleted != c.certain || after.RefusedInDoubt-before.RefusedInDoubt != c.inDoubt {
				t.Errorf("counted before %+v, and after %+v", before, after)
			}
		})
	}
}

// lockedLog is a log that the goroutines of a node may write while a test reads it.
type lockedLog struct {
	mu   sync.Mutex // guards text
	text strings.Builder
}

func (l *lockedLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *lockedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

type account struct{ Name string }

func TestRenamedType(t *testing.T) {
	var log lockedLog
	s := open(t, clustertest.Start(t, 1, func(c *cluster.Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) })[0])
	gob.RegisterName("new.Account", account{})
	old := begin(t, s, nil)
	old.Values["account"] = account{"Lovelace"}
	cookie := old.login(3600)
	b, err := s.c.Get(t.Context(), old.ID)
	if err == nil {
		err = s.c.Set(t.Context(), old.ID, bytes.ReplaceAll(b, []byte("new.Account"), []byte("old.Account")))
	}
	if err != nil {
		t.Fatal(err)
	}

	q := begin(t, s, cookie)
	if q.getErr != nil || !q.IsNew || q.ID != "" || len(q.Values) > 0 {
		t.Errorf("%+v, error %v", q.Session, q.getErr)
	}
	wantUser(t, s, q.login(3600), "Ada")
	if n, text := s.c.Stats().Undecodable, log.String(); n != 1 || !strings.Contains(text, "renamed") || strings.Contains(text, old.ID) {
		t.Errorf("counted %d, logged %s", n, text)
	}

	begin(t, s, cookie).save(-1) // replicas with the old type can still read the session
	if _, err := s.c.Get(t.Context(), old.ID); !errors.Is(err, cluster.ErrNotFound) {
		t.Errorf("after a logout: error %v", err)
	}
}

// Replicas of older versions read and write plain gob and the ID in a secure cookie.
func TestFormats(t *testing.T) {
	s := open(t, clustertest.Start(t, 1)[0])
	codecs := securecookie.CodecsFromPairs([]byte("secret-key"))
	b, err := securecookie.GobEncoder{}.Serialize(map[any]any{"user": "Ada"})
	signed, signErr := securecookie.EncodeMulti("login", "ID", codecs...)
	if err := errors.Join(err, signErr, s.c.Set(t.Context(), "ID", b)); err != nil {
		t.Fatal(err)
	}
	q := begin(t, s, &http.Cookie{Name: "login", Value: signed})
	EndWithBrowser(q.Session, true)
	var id string
	var values map[any]any
	idErr := securecookie.DecodeMulti("login", q.save(3600).Value, &id, codecs...)
	b, err = s.c.Get(t.Context(), id)
	if err := errors.Join(idErr, err, securecookie.GobEncoder{}.Deserialize(b, &values)); err != nil || id != "ID" || values["user"] != "Ada" {
		t.Errorf("ID %q, values %v, error %v", id, values, err)
	}
}

func TestCookieIsSecureOverHTTPS(t *testing.T) {
	s := open(t, clustertest.Start(t, 1)[0])
	for _, c := range []struct {
		url, header, value string
		want               bool
	}{
		{"http://shop.example", "Accept", "*/*", false},
		{"https://shop.example", "Accept", "*/*", true},
		{"http://shop.example", "X-Forwarded-Proto", "http", false},
		{"http://shop.example", "X-Forwarded-Proto", "HTTPS, http", true},
		{"http://shop.example", "Forwarded", "for=192.0.2.1;proto=https", true},
		{"http://shop.example", "Forwarded", "proto=http, proto=https", false},
	} {
		r := httptest.NewRequest(http.MethodPost, c.url, nil)
		r.Header.Set(c.header, c.value)
		session, err := s.Get(r, "session")
		if err != nil {
			t.Fatal(err)
		}
		for _, maxAge := range []int{3600, -1} { // a login and a logout
			session.Options.MaxAge = maxAge
			w := httptest.NewRecorder()
			if err := session.Save(r, w); err != nil {
				t.Fatal(err)
			}
			if got := w.Result().Cookies()[0].Secure; got != c.want {
				t.Errorf("%+v with MaxAge %d: Secure is %t", c, maxAge, got)
			}
		}
	}
}
