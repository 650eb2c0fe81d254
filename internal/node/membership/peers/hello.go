package peers

import (
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// Label returns what all members of a cluster have in common: the major version of the
// protocol, the number of slots, and Config.Cluster. Gossip and the first frame of every
// connection check it: a node does not talk to one with another label.
// So two clusters stay apart when a node of one gets the address that a node of the other
// had.
func Label(cluster string) string {
	return fmt.Sprintf("%d/%d/%s", codec.Protocol.Major, cache.Slots, cluster)
}

// Foreign says why a node with the label theirs is not of this cluster. The text
// continues a sentence that begins with that node.
func Foreign(mine, theirs string) string {
	m, t := strings.SplitN(mine, "/", 3), strings.SplitN(theirs, "/", 3)
	switch {
	case len(t) < 3:
		return fmt.Sprintf("has the label %q, which no node of peercache has", theirs)
	case t[0] != m[0]:
		return fmt.Sprintf("speaks version %q of the protocol, not %q", t[0], m[0])
	case t[1] != m[1]:
		return fmt.Sprintf("shares the keys out over %q slots, not %q", t[1], m[1])
	}
	return fmt.Sprintf("belongs to cluster %q, not %q", t[2], m[2])
}

// Hello is what the first frame of a connection says of a node.
func Hello(id protocol.Member, label, name string) []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(id))
	return codec.AppendString(codec.AppendString(b, label), name)
}

// SenderOf reads a peer's incarnation from its hello.
func SenderOf(hello []byte) protocol.Member {
	d := codec.NewDecoder(hello)
	return d.Member()
}

// helloClient follows the hello of a client.
const helloClient = 1

// memberOf reads a peer's name from its hello. It is empty for a client.
func memberOf(hello []byte) string {
	d := codec.NewDecoder(hello)
	_, _, name := d.Member(), d.String(), d.String()
	if d.More() && d.Byte()&helloClient != 0 {
		return ""
	}
	return name
}

// Accept returns an error for the hello of a peer that is not of this cluster.
func (s *Peers) Accept(hello []byte, identity ed25519.PublicKey) error {
	d := codec.NewDecoder(hello)
	id, theirs, name := d.Member(), d.String(), d.String()
	if d.Failed() || id == 0 || name == "" || len(name) > roster.MaxName {
		return errors.New("cluster: the peer does not introduce itself as a node does")
	}
	if mine := s.cfg.Label; theirs != mine {
		return fmt.Errorf("cluster: %s %s", strings.ToValidUTF8(name, "?"), Foreign(mine, theirs))
	}
	if s.cfg.Credentials != nil && roster.IDOf(identity) != id {
		return fmt.Errorf("cluster: the peer claims the incarnation %x, which is not its own", uint64(id))
	}
	return nil
}
