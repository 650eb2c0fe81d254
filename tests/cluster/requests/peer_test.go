//go:build long

// Package requests tests how a node answers each request of a peer.
package requests

import (
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// peer sends a node's server the frames that another member would send, and shows the answers as they are.
// It repeats nothing.
type peer struct {
	t    *harness.Bubble
	conn *wire.Conn
}

// start starts a cluster, and connects a peer to its first node.
func start(t *harness.Bubble, count int, change func(*cluster.Config)) ([]*cluster.Node, peer) {
	t.Helper()
	cfg := wire.Config{Protocol: codec.Protocol, Hello: peers.Hello(7, peers.Label(""), "peer")}
	nodes := harness.StartNodes(t, count, change)
	cfg.Dial = t.Host.Process().Dial
	conn, err := wire.Dial(t.Context(), nodes[0].PeerAddr(), cfg, func(*wire.Conn, wire.Request) {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return nodes, peer{t, conn}
}

func (p peer) call(kind wire.Kind, body []byte) ([]byte, error) {
	reply, _, err := p.conn.Call(p.t.Context(), kind, body, harness.Slowest)
	return reply, err
}

// answer is an answer of the protocol, and the digest of the table that comes with some.
type answer struct {
	protocol.Answer
	digest uint64
}

func (p peer) decode(reply []byte, err error) (a answer) {
	p.t.Helper()
	if err == nil {
		a.digest, err = codec.DecodeAnswer(reply, &a.Answer)
	}
	if err != nil {
		p.t.Fatal(err)
	}
	return a
}

func (p peer) get(cache, key string) answer {
	p.t.Helper()
	return p.decode(p.call(codec.KindGet, codec.AppendGet(nil, cache, key, &codec.Want{})))
}

func (p peer) write(kind wire.Kind, key string, w protocol.WriteCall) answer {
	p.t.Helper()
	return p.decode(p.call(kind, codec.AppendWrite(nil, "c", key, &w)))
}

func (p peer) getMany(keys ...string) (answers []answer) {
	p.t.Helper()
	body := codec.AppendGetMany(nil, "c", codec.Want{}, len(keys))
	for _, key := range keys {
		body = codec.AppendString(body, key)
	}
	reply, err := p.call(codec.KindGetMany, body)
	d := codec.NewDecoder(reply)
	for range keys {
		answers = append(answers, p.decode(d.Bytes(), err))
	}
	return answers
}
