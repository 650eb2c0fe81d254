package gossip

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"
)

// A survey gets the members with their metadata, past a silent seed, and does not become one.
func TestSurvey(t *testing.T) {
	keys := [][]byte{key(1)}
	a := start(t, Config{ID: "a", Keys: keys, Meta: []byte("of a")})
	b := start(t, Config{ID: "b", Keys: keys, Meta: []byte("of b"), Join: []string{a.Addr()}})
	meet(t, a, b)
	_, port, _ := net.SplitHostPort(a.Addr())
	dns := &names{known: map[string][]netip.Addr{"cache.local": {netip.MustParseAddr("127.0.0.1")}}}
	join := []string{listen(t, func(net.Conn) {}), "no.such.name", "cache.local:" + port}
	answers, err := Survey(t.Context(), Config{Join: join, Keys: keys, Resolver: dns}, nil)
	if err != nil {
		t.Fatal(err)
	}
	found := make(map[string]Member)
	until(t, "a seed has answered", func() bool {
		for seed, members := range answers {
			for _, m := range members {
				found[m.ID] = m
			}
			if seed.Err == nil {
				return true
			}
		}
		return false
	})
	if m := found["b"]; len(found) != 2 || m.Addr != b.Addr() || string(m.Meta) != "of b" {
		t.Errorf("found %v", found)
	}
	if len(a.Members()) != 1 {
		t.Errorf("the seed has the members %v", a.Members())
	}
}

func TestSurveyWithoutKeysStaysOnLoopback(t *testing.T) {
	answers, err := Survey(t.Context(), Config{Join: []string{"192.0.2.1"}}, func(context.Context, string, string) (net.Conn, error) {
		t.Error("it dials")
		return nil, net.ErrClosed
	})
	var outcomes []Seed
	for seed := range answers {
		outcomes = append(outcomes, seed)
	}
	if err != nil || len(outcomes) != 1 || !outcomes[0].Refused() || !strings.Contains(outcomes[0].String(), "needs a secret") {
		t.Errorf("%v, %v", outcomes, err)
	}
}
