package main

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"
)

// start starts the replicas for a test.
func start(t *testing.T) []*replica {
	t.Helper()
	replicas, err := startReplicas(t.Context(), filepath.Join(t.TempDir(), "shop.db"))
	t.Cleanup(func() {
		if err := stopReplicas(replicas); err != nil {
			t.Error(err)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return replicas
}

// hold takes the database away from a replica. The next request that needs it is slow: it waits until
// release is called.
func hold(t *testing.T, r *replica) (release func()) {
	t.Helper()
	r.db.SetMaxOpenConns(1)
	conn, err := r.db.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return func() { _ = conn.Close() }
}

// await waits until a condition is true.
func await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%s: not within 20 s", what)
		}
	}
}

func (r *replica) isSlow() bool { return r.db.Stats().WaitCount > 0 }

// refused returns how many sessions the replica could not save, because they had been deleted.
func (r *replica) refused() uint64 { return r.node.Stats().Caches["scs"].Refused }

// visitor is a browser with cookies. It sends them to all replicas, which have the same host.
type visitor struct {
	t *testing.T
	http.Client
}

func newVisitor(t *testing.T) *visitor {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	v := &visitor{t, http.Client{Jar: jar, Timeout: 30 * time.Second}}
	t.Cleanup(v.CloseIdleConnections)
	return v
}

// get and post return the page that the visitor sees.
func (v *visitor) get(r *replica) string { return v.read(v.Get("http://" + r.server.Addr)) }

func (v *visitor) post(r *replica, path string, form ...string) string {
	values := make(url.Values)
	for i := 0; i < len(form); i += 2 {
		values.Set(form[i], form[i+1])
	}
	return v.read(v.PostForm("http://"+r.server.Addr+path, values))
}

func (v *visitor) read(res *http.Response, err error) string {
	if err != nil {
		v.t.Error(err)
		return ""
	}
	defer res.Body.Close()
	page, err := io.ReadAll(res.Body)
	if err != nil {
		v.t.Error(err)
	}
	return string(page)
}

// want checks that all replicas show the same to the visitor.
func (v *visitor) want(replicas []*replica, text string) {
	v.t.Helper()
	for _, r := range replicas {
		if page := v.get(r); !strings.Contains(page, text) {
			v.t.Errorf("%s does not show %q:\n%s", r.node.Name(), text, page)
		}
	}
}

const loggedOut = "<h1>Log in</h1>"

func TestThreeReplicas(t *testing.T) {
	all, v := start(t), newVisitor(t)
	v.want(all, loggedOut)
	for _, login := range []string{"ada", "bob"} {
		if page := v.post(all[0], "/login", "login", login, "password", "wrong"); !strings.Contains(page, "is wrong") {
			t.Errorf("after a wrong password:\n%s", page)
		}
	}
	v.post(all[0], "/login", "login", "ada", "password", "lovelace") // and the page after it
	v.want(all, "Hello Ada Lovelace")
	v.want(all, "Hello Ada Lovelace")
	v.post(all[1], "/profile", "name", "<b>Ada", "town", "Paris") // and the page after it
	v.want(all, "Hello &lt;b&gt;Ada")
	v.want(all, `value="Paris"`)
	var saved, queries uint64
	for _, r := range all {
		saved += r.shop.saved()
		queries += r.shop.users.Stats().Loads
	}
	if queries != 2 || saved != 14-2 {
		t.Errorf("14 pages needed %d queries, and the cache saved %d; want 2 and 12", queries, saved)
	}
}

// A request reads its session before the logout, and saves it afterwards.
func TestSlowRequest(t *testing.T) {
	all, v := start(t), newVisitor(t)
	v.post(all[0], "/login", "login", "ada", "password", "lovelace")
	site := &url.URL{Scheme: "http", Host: all[0].server.Addr}
	before := v.Jar.Cookies(site)
	release := hold(t, all[1])
	over := make(chan struct{})
	go func() { // ends with the request
		defer close(over)
		v.post(all[1], "/profile", "name", "Ada", "town", "Paris")
	}()
	await(t, "the slow request", all[1].isSlow)
	v.post(all[2], "/logout")
	v.want(all, loggedOut)
	release()
	<-over
	if n := all[1].refused(); n != 1 {
		t.Errorf("%d sessions were refused, want that of the slow request", n)
	}
	v.Jar.SetCookies(site, before)
	v.want(all, loggedOut)
}

// deaf does not delete sessions.
type deaf struct{ scs.CtxStore }

func (deaf) DeleteCtx(context.Context, string) error { return errors.New("deaf") }

func TestLogout(t *testing.T) {
	all, v := start(t), newVisitor(t)
	v.post(all[0], "/login", "login", "ada", "password", "lovelace")

	other := httptest.NewRequest(http.MethodPost, "/logout", nil)
	other.Header.Set("Sec-Fetch-Site", "cross-site")
	answer := httptest.NewRecorder()
	all[0].shop.handler().ServeHTTP(answer, other)
	if answer.Code != http.StatusForbidden {
		t.Errorf("a form of another site is answered with %d, want 403", answer.Code)
	}

	store := all[0].shop.sessions.Store
	all[0].shop.sessions.Store = deaf{store.(scs.CtxStore)}
	if page := v.post(all[0], "/logout"); !strings.Contains(page, "You may still be logged in") {
		t.Errorf("after a logout that failed:\n%s", page)
	}
	v.want(all, "Hello Ada Lovelace")
	all[0].shop.sessions.Store = store
	v.post(all[0], "/logout")
	v.want(all, loggedOut)
}

// One command starts everything, and says where.
func TestRun(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r, w := io.Pipe()
	go func() { _ = w.CloseWithError(run(ctx, w)) }() // ends with ctx
	out := bufio.NewReader(r)
	line, err := out.ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	proxy, v := strings.Fields(line)[1], newVisitor(t)
	v.read(v.PostForm(proxy+"/login", url.Values{"login": {"ada"}, "password": {"lovelace"}}))
	for _, name := range []string{"replica-1", "replica-2", "replica-3"} {
		if page := v.read(v.Get(proxy)); !strings.Contains(page, "Hello Ada") || !strings.Contains(page, name) {
			t.Errorf("want a page of %s for Ada:\n%s", name, page)
		}
	}
	cancel()
	if rest, err := io.ReadAll(out); err != nil || string(rest) != "Database queries that the cache has saved: 3\n" {
		t.Errorf("at the end: %q, %v", rest, err)
	}
}
