package gorillastore

import (
	"math"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

// With other stores, a MaxAge of 0 means "until the browser closes". Here it logs out, so a login must hear of that.
func TestZeroMaxAgeLosesNoLoginSilently(t *testing.T) {
	loop := values{}
	loop["loop"] = loop
	ada := values{"user": "ada", "score": math.NaN()}
	cases := map[string]struct {
		before, saved values // without before, the session is new
		fails         bool
	}{
		"a first login":          {nil, ada, true},
		"a visitor's login":      {values{"cart": 1}, values{"cart": 1, "user": "ada"}, true},
		"another user's login":   {ada, values{"user": "bob"}, true},
		"a value without an end": {ada, values{"user": loop}, true},
		"a logout":               {ada, ada, false},
		"a logout that clears":   {ada, values{}, false},
		"a logout with zeros":    {ada, values{"user": "", "admin": false, "id": nil}, false},
		"a logout with a flash":  {ada, values{"user": "ada", "_flash": []any{"bye"}}, false},
		"a visitor's logout":     {nil, values{}, false},
	}
	harness.Virtual(t, func(t *harness.Bubble) {
		s := open(t.T, harness.StartNodes(t, 1, nil)[0])
		for name, c := range cases {
			for _, maxAge := range []int{0, -1} {
				q := begin(t.T, s, nil)
				if c.before != nil {
					q = begin(t.T, s, q.saveValues(c.before))
				}
				q.Values, q.Options.MaxAge = c.saved, maxAge
				cookie, err := q.trySave()
				if fails := c.fails && maxAge == 0; fails != (err != nil) || fails && !strings.Contains(err.Error(), "EndWithBrowser") {
					t.Errorf("%s with MaxAge %d: error %v", name, maxAge, err)
				}
				if cookie == nil || cookie.MaxAge >= 0 {
					t.Errorf("%s with MaxAge %d: the cookie is %v", name, maxAge, cookie)
				}
				for _, old := range q.r.Cookies() {
					wantUser(t.T, s, old, nil)
				}
			}
		}
	})
}
