//go:build long

package transfer

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseAddress(t *testing.T) {
	for text, want := range map[string]string{
		"redis://cache":                            "tcp cache:6379   -1 false",
		" 'REDIS://cache:7000/' ":                  "tcp cache:7000   -1 false",
		"cache:7000":                               "tcp cache:7000   -1 false",
		"rediss://ada:secret@[::1]:7000/3":         "tcp [::1]:7000 ada secret 3 true",
		"redis://:se%40cret@cache/0":               "tcp cache:6379  se@cret 0 false",
		"redis://secret@cache":                     "tcp cache:6379  secret -1 false",
		"redis://:se/c?r#e@t%:x@cache/1":           "tcp cache:6379  se/c?r#e@t%:x 1 false",
		"tcp://cache:7000?auth=se@cret&database=2": "tcp cache:7000  se@cret 2 false",
		"unix:/run/redis.sock":                     "unix /run/redis.sock   -1 false",
		"unix://:secret@/run/redis.sock?db=4":      "unix /run/redis.sock  secret 4 false",
		"/run/redis@6379/redis.sock":               "unix /run/redis@6379/redis.sock   -1 false",
	} {
		a, err := ParseAddress(text)
		if got := fmt.Sprintf("%s %s %s %s %d %v", a.Network, a.Addr, a.User, a.Password, a.Database, a.TLS != nil); err != nil || got != want {
			t.Errorf("%s: got %q and %v, want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"", "redis://", "unix:", "http://secret", "redis://:secret", "redis://cache/secret", "redis://cache/-1", "redis://cache?secret=1", "redis://ada:secret"} {
		if _, err := ParseAddress(text); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
