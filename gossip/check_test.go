package gossip

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

// With some of these messages memberlist v0.7.0 would panic, or unpack without a limit.
func TestCheckRefuses(t *testing.T) {
	ping := "\x00\x82\xa5SeqNo\x01\xa4Node\xa1a"
	if err := checkPacket([]byte(ping)); err != nil {
		t.Fatal(err)
	}
	nested := "\x00\x81\xa5SeqNo" + strings.Repeat("\x91", 1<<16)
	for name, b := range map[string]string{
		"empty":                     "",
		"a short broadcast":         "\x0812345678",
		"compressed":                "\x09\x82\xa4Algo\x00\xa3Buf\xa1x",
		"encrypted":                 "\x0a\x00\x00\x00\x01x",
		"compound in compound":      "\x07\x01\x00\x02\x07\x00",
		"compound too short":        "\x07\x02\x00\x01",
		"part too long":             "\x07\x01\x00\x09\x00",
		"deep arrays":               nested,
		"a list":                    "\x00\x92\x01\xa1a",
		"a number for a name":       "\x00\x82\xa5SeqNo\x01\xa4Node\x01",
		"a long name":               "\x00\x81\xa4Node\xda\x01\x00" + strings.Repeat("x", 256),
		"an unknown field":          "\x00\x83\xa5SeqNo\x01\xa4Node\xa1a\xa4Evil\xa1a",
		"something behind":          ping + "x",
		"a negative number":         "\x00\x82\xa5SeqNo\xff\xa4Node\xa1a",
		"a version vector of three": "\x04\x86\xabIncarnation\x01\xa4Node\xa1a\xa4Addr\xa4abcd\xa4Port\x01\xa4Meta\xc0\xa3Vsn\xa3\x01\x05\x02",
	} {
		if err := checkPacket([]byte(b)); err == nil {
			t.Errorf("%s: it is let through", name)
		}
	}
	for name, b := range map[string]string{
		"empty":             "",
		"a short broadcast": "\x08\x81\xaaUserMsgLen\x01x",
		"a wrong length":    "\x08\x81\xaaUserMsgLen\x01123456789",
		"a long broadcast":  "\x08\x81\xaaUserMsgLen\xce\x00\x50\x00\x00" + strings.Repeat("x", 5<<20),
	} {
		if err := checkStream([]byte(b), true); err == nil {
			t.Errorf("%s: the stream is let through", name)
		}
	}
}

// The check lets through everything that members say to each other.
func TestCheckLetsMembersThrough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t)
		var all []*peer
		var hosts []*host
		for i := range 6 {
			hosts = append(hosts, net.host(i))
			all = append(all, start(t, Config{
				ID: fmt.Sprint("n", i), Transport: hosts[i].open, Join: []string{"10.0.0.1"}, Keys: [][]byte{key(1)}, Label: "shop",
				Meta: make([]byte, MaxMeta), LocalState: func(bool) []byte { return make([]byte, 100_000) },
			}))
		}
		meetAtSeed(t, all...)
		for i := range 4 {
			if err := all[i].SetMeta(make([]byte, 100*i)); err != nil {
				t.Fatal(err)
			}
		}
		hosts[1].stall(2 * time.Second) // it is suspected, and objects
		_ = all[4].Leave(t.Context())
		_ = all[5].Close() // it fails
		time.Sleep(time.Minute)
		for i, p := range all[:4] {
			if logs := p.logs.String(); strings.Contains(logs, "dropped") || strings.Contains(logs, "refused") {
				t.Errorf("n%d:\n%s", i, logs)
			}
		}
	})
}

// memberlist refuses all state exchanges while it knows a member with another protocol
// version, dead or alive. So a single packet about an invented member could keep all new
// nodes out.
func TestInventedVersionKeepsNobodyOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newNetwork(t)
		victim := mem.host(0)
		a := start(t, Config{ID: "a", Transport: victim.open, Keys: [][]byte{key(1)}})
		member := identityWith(t, key(1))
		alive := "\x04\x86\xabIncarnation\x01\xa4Node\xa1x\xa4Addr\xa4\x0a\x00\x00\x09\xa4Port\x01\xa4Meta\xc0\xa3Vsn\xa6"
		for _, versions := range []string{"\x01\x05\x09\x00\x00\x00", "\x04\x05\x04\x00\x00\x00", "\x01\x05\x02\x07\x09\x08"} {
			victim.packets <- &memberlist.Packet{
				Buf: member.seal([]byte(alive + versions))[0], From: net.UDPAddrFromAddrPort(victim.addr), Timestamp: time.Now(),
			}
		}
		time.Sleep(time.Second)
		start(t, Config{ID: "b", Transport: mem.host(1).open, Keys: [][]byte{key(1)}, Join: []string{"10.0.0.1"}})
		time.Sleep(5 * time.Second)
		if got := a.ids(); got != "b" {
			t.Errorf("members: %q\n%s", got, a.logs)
		}
	})
}
