package gossip

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/internal/base/tasks"
)

func TestKeys(t *testing.T) {
	t.Parallel()
	a := start(t, Config{ID: "a", Keys: [][]byte{key(1)}})
	b := start(t, Config{ID: "b", Keys: [][]byte{key(2), key(1)}, Join: []string{a.Addr()}})
	for name, keys := range map[string][][]byte{"another": {key(3)}, "no": nil} {
		p := start(t, Config{ID: name, Keys: keys, Join: []string{a.Addr()}})
		until(t, "the log says why", func() bool {
			return strings.Contains(p.logs.String(), ": it has ")
		})
		if got := p.ids(); got != "" {
			t.Errorf("with %s key it has %q", name, got)
		}
	}
	// a does not know b's first key. In a rotation all nodes first get both keys.
	c := start(t, Config{ID: "c", Keys: [][]byte{key(1), key(2)}})
	d := start(t, Config{ID: "d", Keys: [][]byte{key(2), key(1)}, Join: []string{c.Addr()}})
	meet(t, c, d)
	if err := d.SetMeta([]byte("hello")); err != nil {
		t.Fatal(err)
	}
	until(t, "packets arrive", func() bool { return c.metaOf("d") == "hello" })
	if got := a.ids() + b.ids(); strings.Contains(got, "another") || strings.Contains(got, "no") {
		t.Errorf("a stranger is a member: %q", got)
	}
	until(t, "the seed's log says why", func() bool { return strings.Contains(a.logs.String(), "it has another secret") })
	if n := strings.Count(a.logs.String(), "it has another secret"); n > 3 {
		t.Errorf("the log says it %d times:\n%s", n, a.logs)
	}
}

func TestLabelSeparates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t)
		a := start(t, Config{ID: "a", Label: "x", Transport: net.host(0).open})
		b := start(t, Config{ID: "b", Label: "x", Transport: net.host(1).open, Join: []string{"10.0.0.1"}})
		c := start(t, Config{ID: "c", Label: "y", Transport: net.host(2).open, Join: []string{"10.0.0.1"}})
		meet(t, a, b)
		time.Sleep(time.Minute)
		if a.ids() != "b" || c.ids() != "" {
			t.Errorf("members %q and %q", a.ids(), c.ids())
		}
	})
}

// A node survives random bytes on both ports, also if they start like messages of memberlist.
func TestRandomBytes(t *testing.T) {
	t.Parallel()
	for _, keys := range [][][]byte{nil, {key(1)}} {
		t.Run(fmt.Sprint("keys=", len(keys)), func(t *testing.T) {
			a := start(t, Config{ID: "a", Keys: keys})
			b := start(t, Config{ID: "b", Keys: keys, Join: []string{a.Addr()}})
			meet(t, a, b)
			rng := rand.New(rand.NewPCG(1, 2))
			junk := func() []byte {
				j := make([]byte, rng.IntN(1400))
				for i := range j {
					j[i] = byte(rng.Uint32())
				}
				if len(j) > 0 && rng.IntN(4) > 0 {
					j[0] = byte(rng.IntN(15)) // the kind of a message
				}
				if len(j) > 1 && rng.IntN(4) == 0 {
					j[0], j[1] = 244, byte(rng.IntN(5)) // a label
				}
				return j
			}
			udp, err := net.Dial("udp", a.Addr())
			if err != nil {
				t.Fatal(err)
			}
			defer udp.Close()
			for range 2000 {
				_, _ = udp.Write(junk())
			}
			for range 200 {
				tcp, err := net.Dial("tcp", a.Addr())
				if err != nil {
					t.Fatal(err)
				}
				_, _ = tcp.Write(junk())
				_ = tcp.Close()
			}
			if err := b.SetMeta([]byte("still here")); err != nil {
				t.Fatal(err)
			}
			until(t, "it goes on", func() bool { return string(a.Members()[0].Meta) == "still here" })
			if got := a.ids(); got != "b" {
				t.Errorf("members: %q", got)
			}
			if n := strings.Count(a.logs.String(), "\n"); n > 50 {
				t.Errorf("%d lines are logged", n)
			}
			if keys != nil && !strings.Contains(a.logs.String(), "a packet is not one of gossip") {
				t.Errorf("the log does not say that packets do not decrypt:\n%s", a.logs)
			}
		})
	}
}

// A member that cannot exist is refused, and does no harm.
func TestImpossibleMembers(t *testing.T) {
	d := (*delegate)(&Gossip{members: newMembers()})
	good := memberlist.Node{Name: "x", Addr: net.IP{10, 0, 0, 1}, Port: 1}
	if err := d.NotifyAlive(&good); err != nil {
		t.Error(err)
	}
	for what, change := range map[string]func(*memberlist.Node){
		"no name":     func(n *memberlist.Node) { n.Name = "" },
		"long name":   func(n *memberlist.Node) { n.Name = strings.Repeat("x", 1000) },
		"much meta":   func(n *memberlist.Node) { n.Meta = make([]byte, 513) },
		"no address":  func(n *memberlist.Node) { n.Addr = nil },
		"odd address": func(n *memberlist.Node) { n.Addr = net.IP{1, 2, 3} },
		"any address": func(n *memberlist.Node) { n.Addr = net.IPv4zero },
		"multicast":   func(n *memberlist.Node) { n.Addr = net.IP{224, 0, 0, 1} },
		"no port":     func(n *memberlist.Node) { n.Port = 0 },
	} {
		n := good
		change(&n)
		if err := d.NotifyAlive(&n); err == nil {
			t.Errorf("%s: it is let in", what)
		}
	}
	for i := range MaxMembers {
		d.members.happened(Joined, Member{ID: fmt.Sprint(i)})
	}
	if err := d.NotifyAlive(&good); err == nil {
		t.Error("a member over the limit is let in")
	}
	good.Name = "7"
	if err := d.NotifyAlive(&good); err != nil {
		t.Error(err)
	}
}

// talkative is a memberlist delegate with the most metadata that is allowed.
type talkative struct{ memberlist.Delegate }

func (talkative) NodeMeta(int) []byte           { return make([]byte, MaxMeta) }
func (talkative) LocalState(bool) []byte        { return bytes.Repeat([]byte("junk"), 100_000) }
func (talkative) MergeRemoteState([]byte, bool) {}
func (talkative) NotifyMsg([]byte)              {}
func (talkative) GetBroadcasts(overhead, limit int) [][]byte {
	return [][]byte{bytes.Repeat([]byte{255}, limit-overhead)}
}

// A member that runs plain memberlist does no harm, even with the most metadata and with
// broadcasts that this package does not know.
func TestForeignMember(t *testing.T) {
	t.Parallel()
	a := start(t, Config{ID: "a"})
	c := tune()
	c.Name, c.BindAddr, c.BindPort, c.AdvertisePort = "foreign", "127.0.0.1", 0, 0
	c.LogOutput, c.Delegate = io.Discard, talkative{}
	below, err := newSockets(t.Context(), DefaultBind, netip.AddrPort{}, nil, func(error) {})
	if err != nil {
		t.Fatal(err)
	}
	c.Transport = newTransport(tasks.New(), below, identityWith(t), func(err error) { t.Error(err) })
	list, err := memberlist.Create(c)
	if err != nil {
		t.Fatal(err)
	}
	defer list.Shutdown()
	if _, err := list.Join([]string{a.Addr()}); err != nil {
		t.Fatal(err)
	}
	until(t, "it is a member", func() bool { return a.ids() == "foreign" })
	if n := len(a.Members()[0].Meta); n != MaxMeta {
		t.Errorf("it has %d bytes of metadata", n)
	}
	until(t, "its state is merged", func() bool { return len(a.merged()) > 0 })
	_ = list.Leave(time.Nanosecond) // it waits for its broadcasts, which never end
	until(t, "it has left", func() bool { return a.of("foreign") == "joined left" })
}
