//go:build long

package node

import (
	"strings"
	"testing"
)

func TestParseAdvertise(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.7":              "10.0.0.7:0 10.0.0.7:0",
		"10.0.0.7:17946":        "10.0.0.7:17946 10.0.0.7:0",
		"10.0.0.7:17946,17947":  "10.0.0.7:17946 10.0.0.7:17947",
		"10.0.0.7:0, 17947":     "10.0.0.7:0 10.0.0.7:17947",
		"::ffff:10.0.0.7":       "10.0.0.7:0 10.0.0.7:0",
		"2001:db8::7":           "[2001:db8::7]:0 [2001:db8::7]:0",
		"[2001:db8::7]":         "[2001:db8::7]:0 [2001:db8::7]:0",
		"[2001:db8::7]:1,2":     "[2001:db8::7]:1 [2001:db8::7]:2",
		"10.0.0.7,17947":        "",
		"10.0.0.7:1,":           "",
		"10.0.0.7:1,65536":      "",
		"10.0.0.7:1,10.0.0.8:2": "",
		"10.0.0.7:1:2":          "",
		":17946":                "",
		"0.0.0.0":               "",
		"224.0.0.1":             "",
		"fe80::1%eth0":          "",
	} {
		gossip, peer, err := ParseAdvertise(text)
		if want == "" && (err == nil || !strings.Contains(err.Error(), "ip:gossipPort,peerPort")) {
			t.Errorf("%q: got %v, %v, want an error that shows the form", text, gossip, err)
		} else if got := gossip.String() + " " + peer.String(); want != "" && got != want {
			t.Errorf("%q: got %s, %v, want %s", text, got, err, want)
		}
	}
}
