package gossip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Nodes get new keys one after another, while they run or by a restart. All nodes can talk to
// each other the whole time.
func TestKeysAreChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = 4
		before, both, after := [][]byte{key(1)}, [][]byte{key(2), key(1)}, [][]byte{key(2)}
		net := newNetwork(t)
		var all []*peer
		for i := range nodes {
			all = append(all, start(t, Config{ID: fmt.Sprint("n", i), Transport: net.host(i).open, Keys: before, Join: []string{"10.0.0.1"}}))
		}
		meetAtSeed(t, all...)
		for step, keys := range [][][]byte{both, after} {
			for i, p := range all {
				if err := p.SetKeys(keys); err != nil {
					t.Fatal(err)
				}
				joiner := start(t, Config{ID: fmt.Sprint("joiner", step, i), Transport: net.host(nodes).open, Keys: keys, Join: []string{"10.0.0.2"}})
				meet(t, append(all[:nodes:nodes], joiner)...)
				msg := fmt.Sprint("from ", step, i)
				if err := p.SetMeta([]byte(msg)); err != nil {
					t.Fatal(err)
				}
				for _, other := range append(all[:nodes:nodes], joiner) {
					until(t, "packets arrive", func() bool { return other == p || other.metaOf(p.cfg.ID) == msg })
				}
				time.Sleep(20 * time.Second) // all are probed
				if err := joiner.Close(); err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Second)
			}
		}
		for _, p := range all {
			for _, other := range all {
				if got := p.of(other.cfg.ID); p != other && strings.ReplaceAll(got, " updated", "") != "joined" {
					t.Errorf("%s saw %s as %s", p.cfg.ID, other.cfg.ID, got)
				}
			}
		}
		if err := all[0].SetKeys(nil); err == nil {
			t.Error("it does not encrypt any more")
		}
	})
}

// A key is removed. Streams whose other end knows only that key end, whether a message has
// begun or not.
func TestRemovedKeyEndsStreams(t *testing.T) { synctest.Test(t, testRemovedKeyEndsStreams) }

func testRemovedKeyEndsStreams(t *testing.T) {
	tr, h, _ := pipes(t, identityWith(t, key(1)))
	idle, _ := dialMember(t, h, identityWith(t, key(1)))
	begun, s := dialMember(t, h, identityWith(t, key(1)))
	if _, err := begun.Write(s.seal(nil, []byte{0, 0, 1, 0})); err != nil {
		t.Fatal(err)
	}
	tr.setIdentity(identityWith(t, key(2)))
	for _, c := range []net.Conn{idle, begun} {
		_ = c.SetReadDeadline(time.Now().Add(time.Second)) // a stranger would be cut off later anyway
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("error %v", err)
		}
	}
}

// A member with the key says that another one has left. That one must be able to deny it, so
// numbers near the maximum are not believed. The member is back soon.
func TestForgedGoodbye(t *testing.T) {
	for _, incarnation := range []uint32{3, math.MaxUint32, 0} {
		synctest.Test(t, func(t *testing.T) {
			net, hosts, all := simulate(t, 3)
			n := incarnation
			if n == 0 { // the highest one that is believed
				n = uint32(highestIncarnation())
			}
			goodbye := binary.BigEndian.AppendUint32([]byte("\x05\x83\xabIncarnation\xce"), n)
			goodbye = append(goodbye, "\xa4Node\xa2n1\xa4From\xa2n1"...)
			attacker, stranger := net.host(9), identityWith(t)
			for range 3 {
				for _, h := range hosts {
					if _, err := attacker.WriteTo(stranger.seal(goodbye)[0], h.addr.String()); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(time.Second)
			}
			time.Sleep(20 * time.Second) // the next state exchange repairs it at the latest
			for _, p := range []*peer{all[0], all[2]} {
				if got := p.ids(); !strings.Contains(got, "n1") {
					t.Errorf("incarnation %d: %s has the members %q, and saw n1 as %s", n, p.cfg.ID, got, p.of("n1"))
				}
			}
		})
	}
}

// A node that is refused because of its label gets the reason, with and without keys, however
// much it sends. Both sides log it.
func TestLabelIsTold(t *testing.T) {
	t.Parallel()
	for _, keys := range [][][]byte{nil, {key(1)}} {
		for _, size := range []int{0, 1 << 20} {
			t.Run(fmt.Sprint("keys=", len(keys), ",size=", size), func(t *testing.T) {
				t.Parallel()
				foreign := func(l string) string { return "is of " + l }
				a := start(t, Config{ID: "a", Label: "shop", Foreign: foreign, Keys: keys})
				state := func(bool) []byte { return make([]byte, size) }
				b := start(t, Config{ID: "b", Label: "blog", Foreign: foreign, Keys: keys, Join: []string{a.Addr()}, LocalState: state})
				until(t, "the node that is refused logs why", func() bool {
					return strings.Contains(b.logs.String(), a.Addr()+": it is of shop")
				})
				until(t, "the other one logs it", func() bool {
					return strings.Contains(a.logs.String(), `"gossip: refused a stranger: it is of blog`)
				})
				if strings.Contains(a.logs.String()+b.logs.String(), "ERROR") {
					t.Errorf("an error is logged:\n%s%s", a.logs, b.logs)
				}
				if got := a.ids() + b.ids(); got != "" {
					t.Errorf("members: %s", got)
				}
			})
		}
	}
}
