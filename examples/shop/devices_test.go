package main

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/browser"
	"github.com/peercache/peercache/tests/tools/slow"
)

// named is a transport that says which device it is.
type named string

func (n named) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("User-Agent", string(n))
	r.Close = true
	return http.DefaultTransport.RoundTrip(r)
}

// newDevice returns a visitor who has logged in on a replica.
func newDevice(t *testing.T, r *replica, name string) *visitor {
	v := newVisitor(t)
	v.Transport = named(name)
	v.post(r, "/login", "login", "ada", "password", "lovelace")
	return v
}

func TestDevicesShowsNoToken(t *testing.T) {
	all := start(t)
	site := &url.URL{Scheme: "http", Host: all[0].server.Addr, Path: "/devices"}
	phone, tablet, stranger := newDevice(t, all[1], "phone"), newDevice(t, all[2], "tablet"), newVisitor(t)
	page := phone.read(phone.Get(site.String()))
	for _, v := range []*visitor{phone, tablet} {
		if !strings.Contains(page, string(v.Transport.(named))) || strings.Contains(page, v.Jar.Cookies(site)[0].Value) {
			t.Errorf("want %s without its token:\n%s", v.Transport, page)
		}
	}
	if page := stranger.post(all[0], "/devices/end-all"); !strings.Contains(page, loggedOut) {
		t.Errorf("without a session:\n%s", page)
	}
	tablet.want(all, "Hello Ada")
}

// A user logs out one device, then the others, and then all. Each step is on another replica.
func TestDevicesInBrowser(t *testing.T) {
	slow.Programs(t)
	b, all := browser.Start(t), start(t)
	const patience, markup = 30 * time.Second, "<img src=x>"
	click := func(selector string) {
		t.Helper()
		b.Await(patience, `document.querySelector("`+selector+`")`)
		b.Eval(`document.querySelector("`+selector+`").click()`, nil)
	}
	wantDevices := func(count int) {
		t.Helper()
		b.Await(patience, `document.querySelector("#end-all") && document.querySelectorAll("#devices li").length == `+strconv.Itoa(count))
	}
	login := func(r *replica) {
		t.Helper()
		b.Open("http://" + r.server.Addr)
		b.Await(patience, `document.querySelector("#login button")`)
		b.Eval(`void Object.entries({login: "ada", password: "lovelace"}).forEach(([name, text]) => document.forms.login[name].value = text)`, nil)
		click("#login button")
		click("a[href='/devices']")
	}
	phone, tablet := newDevice(t, all[1], "phone"), newDevice(t, all[2], markup)
	login(all[0])
	wantDevices(3)
	b.Await(patience, `document.body.innerText.includes("`+markup+`") && document.querySelectorAll("#devices strong").length == 1`)

	b.Eval(`[...document.querySelectorAll("#devices li")].find(li => li.innerText.startsWith("phone")).querySelector("button").click()`, nil)
	wantDevices(2)
	phone.want(all, loggedOut)
	tablet.want(all, "Hello Ada")

	b.Open("http://" + all[1].server.Addr + "/devices")
	click("#end-others button")
	wantDevices(1)
	tablet.want(all, loggedOut)

	phone = newDevice(t, all[0], "phone")
	phone.want(all, "Hello Ada")
	b.Open("http://" + all[2].server.Addr + "/devices")
	wantDevices(2)
	click("#end-all button")
	b.Await(patience, `document.querySelector("#login")`)
	phone.want(all, loggedOut)

	login(all[1])
	wantDevices(1)
	if problems, _ := b.Seen(); len(problems) > 0 {
		t.Errorf("the browser complains: %q", problems)
	}
}
