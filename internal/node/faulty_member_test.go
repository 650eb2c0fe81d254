//go:build long

package node_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
)

// lies are the ways in which a member says something wrong in its messages. n is any number.
var lies = map[string]func(m *protocol.Message, n uint64){
	"nonce":   func(m *protocol.Message, n uint64) { m.Nonce = n },
	"term":    func(m *protocol.Message, n uint64) { m.Term.Count = n },
	"known":   func(m *protocol.Message, n uint64) { m.Known = n },
	"prior":   func(m *protocol.Message, n uint64) { m.Prior = n },
	"floor":   func(m *protocol.Message, n uint64) { m.Floor.Rest = n },
	"version": func(m *protocol.Message, n uint64) { m.Version = n },
	"digest":  func(m *protocol.Message, n uint64) { m.Have.Sum = n },
	"wait":    func(m *protocol.Message, n uint64) { m.Wait = time.Duration(n >> 1) },
	"members": func(m *protocol.Message, n uint64) { m.Members = append(m.Members, protocol.Member(n)) },
	"merged": func(m *protocol.Message, n uint64) {
		m.Merged = append(slices.Clone(m.Merged), protocol.Copy{Holder: protocol.Member(n), Term: m.Term})
	},
	"items": func(m *protocol.Message, n uint64) {
		for i := range m.Content {
			m.Content[i].Version = n
		}
	},
}

// A member sends messages with wrong numbers. Once it is gone, the others serve every slot.
func TestWrongMessagesDoNoLastingHarm(t *testing.T) {
	for name, lie := range lies {
		t.Run(name, func(t *testing.T) { harness.Virtual(t, func(t *harness.Bubble) { tellLies(t, lie) }) })
	}
}

func tellLies(t *harness.Bubble, lie func(*protocol.Message, uint64)) {
	change := func(c *cluster.Config) { c.RequestTimeout = time.Second }
	l := &liar{lie: lie, rng: rand.New(rand.NewPCG(1, 2)), told: make(map[protocol.Member]int)}
	nodes := harness.StartNodes(t, 2, change)
	t.Wrap = func(c net.Conn) net.Conn { return &lyingConn{Conn: c, liar: l} }
	nodes = append(nodes, harness.StartNode(t, "liar", nodes, change))
	t.Wrap = nil
	harness.WaitAgreed(t, nodes...)
	caches := harness.OpenAll(t, nodes, "c")
	keys := make([]string, 64)
	for i := range keys {
		keys[i] = fmt.Sprint("k", i)
	}
	l.begin(nodes[2])
	for round := range 2 {
		for i, key := range keys {
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			_ = caches[(i+round)%3].Set(ctx, key, []byte("old"))
			cancel()
		}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		_ = caches[round].Clear(ctx)
		cancel()
		other := harness.BeginNode(t, fmt.Sprint("other", round), nodes[:1], change)
		time.Sleep(3 * time.Second)
		_ = other.Close()
		time.Sleep(3 * time.Second)
	}
	for _, n := range nodes[:2] {
		if l.toldTo(n) == 0 {
			t.Errorf("%s was told no lie", n.Name())
		}
	}
	if err := nodes[2].Close(); err != nil {
		t.Error(err)
	}
	time.Sleep(time.Minute)
	for _, key := range keys {
		for i, c := range caches[:2] {
			if err := c.Set(t.Context(), key, []byte("new")); err != nil {
				t.Error(err)
			}
			if v, err := caches[1-i].Get(t.Context(), key); err != nil || string(v) != "new" {
				t.Errorf("%q, %v", v, err)
			}
		}
	}
}

// liar changes what a node sends.
type liar struct {
	lie func(*protocol.Message, uint64)

	mu   sync.Mutex // guards what follows
	rng  *rand.Rand
	node *cluster.Node           // nil: it tells the truth still
	told map[protocol.Member]int // how many messages to each member it has changed
}

func (l *liar) toldTo(n *cluster.Node) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.told[node.Of(n).Inside().ID]
}

func (l *liar) begin(n *cluster.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.node = n
}

type lyingConn struct {
	net.Conn
	*liar
	rest []byte // a frame of which not all was written yet
	head []byte // the first bytes that were read; complete before the first frame is written
}

// helloAt is where the hello begins in an opening.
const helloAt = 19

func (c *lyingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if missing := helloAt + 8 - len(c.head); missing > 0 {
		c.head = append(c.head, b[:min(n, missing)]...)
	}
	return n, err
}

func (c *lyingConn) Write(b []byte) (int, error) {
	out := b
	if string(b[:min(len(b), 8)]) != "peerwire" { // the beginning of a connection
		c.rest, out = append(c.rest, b...), nil
		for len(c.rest) >= 4 {
			size := 4 + int(binary.BigEndian.Uint32(c.rest))
			if size > len(c.rest) {
				break
			}
			out = append(out, c.change(c.rest[:size], peers.SenderOf(c.head[helloAt:]))...)
			c.rest = c.rest[size:]
		}
	}
	if _, err := c.Conn.Write(out); err != nil {
		return 0, err
	}
	return len(b), nil
}

// change lies in some of the messages that are in a frame.
func (l *liar) change(frame []byte, to protocol.Member) []byte {
	const head = 10 // length, number, type, kind
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.node == nil || wire.Kind(frame[head-1]) != codec.KindBatch {
		return frame
	}
	out := append([]byte(nil), frame[:head]...)
	for b := frame[head:]; len(b) > 0; {
		size := 4 + binary.BigEndian.Uint32(b)
		out = l.appendEntry(out, b[4:size], to)
		b = b[size:]
	}
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	return out
}

// appendEntry appends an entry or a lie in its place. It takes a pack apart. The caller holds mu.
func (l *liar) appendEntry(out, entry []byte, to protocol.Member) []byte {
	caches := node.Of(l.node).Inside().Caches
	if entry[0] == codec.EntryPack {
		_ = codec.Unpack(entry[1:], caches, func(m protocol.Message) { // the liar's own node has made it
			plain := codec.AppendMessage(nil, &m, caches)
			out = l.appendEntry(out, plain[4:], to)
		})
		return out
	}
	m, known, err := codec.DecodeMessage(entry, caches)
	if err == nil && known && l.rng.IntN(4) == 0 {
		l.lie(&m, l.number())
		l.told[to]++
		return codec.AppendMessage(out, &m, caches)
	}
	out = binary.BigEndian.AppendUint32(out, uint32(len(entry)))
	return append(out, entry...)
}

func (l *liar) number() uint64 {
	switch l.rng.IntN(4) {
	case 0:
		return l.rng.Uint64N(4)
	case 1:
		return uint64(time.Now().UnixMicro())
	case 2:
		return 1 << 62 // where clocks end
	}
	return math.MaxUint64 - l.rng.Uint64N(4)
}

// A member whose versions are near the highest one leaves room for others to go on once it
// is gone.
func TestImpossibleVersions(t *testing.T) {
	for _, fence := range []int{0, 2} {
		for name, version := range map[string]uint64{"highest": 1<<63 - 2, "plausible": 1<<62 + 1<<59} {
			t.Run(fmt.Sprint(name, " fence=", fence), func(t *testing.T) { harness.Virtual(t, func(t *harness.Bubble) { countAhead(t, fence, version) }) })
		}
	}
}

func countAhead(t *harness.Bubble, fence int, version uint64) {
	nodes := harness.StartNodes(t, 3, func(c *cluster.Config) { c.Fence = fence })
	caches := harness.OpenAll(t, nodes, "c")
	set := func(c *cluster.Cache[[]byte], key, value string, timeout time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		return c.Set(ctx, key, []byte(value))
	}
	keys := strings.Split("abcdefgh", "")
	node.Of(nodes[2]).Inside().Clock.Raise(version)
	node.Of(nodes[2]).Inside().Clock.Next(version - 1) // also counts on from there above a floor that is not followed
	for range 10 {
		for _, key := range keys {
			_ = set(caches[2], key, "old", 100*time.Millisecond)
		}
	}
	if err := nodes[2].Close(); err != nil {
		t.Error(err)
	}
	time.Sleep(time.Minute)
	for _, key := range keys {
		for i, c := range caches[:2] {
			if err := set(c, key, "new", 2*time.Second); err != nil {
				t.Error(err)
			}
			if v, err := caches[1-i].Get(t.Context(), key); err != nil || string(v) != "new" {
				t.Errorf("%q, %v", v, err)
			}
		}
	}
}
