package gossip

import (
	"bytes"
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// identity is what a node shows to others: the cluster to which it belongs.
type identity struct {
	label   string
	foreign func(label string) string // see Config.Foreign
	secret  byte                      // 1 with Config.Keys, otherwise 0
	keys    keys
	node    string // random, so no other node has it

	member    uint64              // the hash of Config.ID
	history   *History            // nil: this node introduces itself to nobody
	introduce func() introduction // needed with history

	ctx context.Context // ends when other keys replace these; see transport
	end context.CancelFunc
}

func newIdentity(c Config) (identity, error) {
	ks, err := newKeys(c.Keys)
	id := identity{label: c.Label, foreign: c.Foreign, secret: byte(min(len(c.Keys), 1)), keys: ks, node: rand.Text()}
	if c.History != nil {
		id.node, id.member, id.history = string(introduces)+id.node[1:], hashID(c.ID), c.History
	}
	return id, err
}

// keys are the keys that a node knows. A node without a secret uses a well-known key, so messages
// have only one format. Associated data binds a packet to the label, a MAC to its greeting, and a
// message to its position in a stream.
//
// Nodes change their keys one after another, so for a time two members may have only some
// keys in common. A node therefore offers all its keys when it opens a stream, and sends each
// packet once under each key.
type keys []cipher.AEAD // with random nonces

func newKeys(raw [][]byte) (keys, error) {
	everybodys := make([]byte, keyLen)
	if slices.ContainsFunc(raw, func(r []byte) bool { return bytes.Equal(r, everybodys) }) {
		return nil, errors.New("gossip: a key consists of zeros")
	}
	if len(raw) == 0 {
		raw = [][]byte{everybodys}
	}
	var ks keys
	for i, r := range raw {
		if len(r) != keyLen {
			return nil, fmt.Errorf("gossip: key %d has %d bytes, it must have %d", i+1, len(r), keyLen)
		}
		block, _ := aes.NewCipher(r) // fails only with another length
		k, err := cipher.NewGCMWithRandomNonce(block)
		if err != nil {
			return nil, fmt.Errorf("gossip: %w", err)
		}
		ks = append(ks, k)
	}
	return ks, nil
}

const (
	sealedLen      = 28   // bytes that encryption adds: nonce and tag
	packetStart    = 0x51 // the first byte of each packet
	packetOverhead = 1 + sealedLen
)

var (
	errNoPacket = errors.New("a packet is not one of gossip")
	errSealed   = errors.New("a packet of another cluster")
)

// seal makes a packet of msg for each key. Only a node with the same label can open it.
func (id *identity) seal(msg []byte) [][]byte {
	list := make([][]byte, len(id.keys))
	for i, k := range id.keys {
		list[i] = k.Seal([]byte{packetStart}, nil, msg, []byte(id.label))
	}
	return list
}

// open returns the message in a packet, as a copy.
func (id *identity) open(p []byte) ([]byte, error) {
	if len(p) < packetOverhead || p[0] != packetStart {
		return nil, errNoPacket
	}
	for _, k := range id.keys {
		if msg, err := k.Open(nil, nil, p[1:], []byte(id.label)); err == nil {
			return msg, nil
		}
	}
	return nil, errSealed
}

// Both ends of a stream greet each other first. Until then a stranger can make a node hold
// less than a kilobyte. With TLS, each stranger would cost the node a key exchange and a
// signature.
//
// A greeting is: magic, whether the node has a secret, the number of keys that it offers, the
// length of the label, the label, the node's random name, and one for the stream. A MAC of all
// that follows for each key. The side that opened the stream offers all its keys. The other side
// answers with the first one that it also has, or with none. All messages of the stream are bound to
// both sides' random names. So a recorded stream cannot be replayed.
const (
	magic     = "pcgossip"
	greetHead = len(magic) + 3
	randomLen = 2 * 26 // of rand.Text, twice
	maxKeys   = 16     // in a greeting
)

type greeting struct{ text, macs []byte }

func (id *identity) greeting(offered keys, to []byte) greeting {
	g := greeting{text: append([]byte(magic), id.secret, byte(len(offered)), byte(len(id.label)))}
	g.text = append(g.text, id.label+id.node+rand.Text()...)
	for _, k := range offered {
		g.macs = k.Seal(g.macs, nil, nil, slices.Concat(to, g.text))
	}
	return g
}

func (g greeting) secret() byte   { return g.text[len(magic)] }
func (g greeting) label() string  { return string(g.text[greetHead : len(g.text)-randomLen]) }
func (g greeting) random() []byte { return g.text[len(g.text)-randomLen:] }
func (g greeting) node() string   { return string(g.random()[:randomLen/2]) }

func (g greeting) write(w io.Writer) error {
	_, err := w.Write(slices.Concat(g.text, g.macs))
	return err
}

func readGreeting(r io.Reader) (greeting, error) {
	head := make([]byte, greetHead)
	if _, err := io.ReadFull(r, head); err != nil {
		return greeting{}, err
	}
	offered, label := int(head[greetHead-2]), int(head[greetHead-1])
	if string(head[:len(magic)]) != magic || offered > maxKeys {
		return greeting{}, errOtherProtocol
	}
	textLen := greetHead + label + randomLen
	g := append(head, make([]byte, textLen-greetHead+offered*sealedLen)...)
	_, err := io.ReadFull(r, g[greetHead:])
	return greeting{g[:textLen], g[textLen:]}, err
}

// greet exchanges greetings on a stream that this side has opened.
func (id *identity) greet(s io.ReadWriter) (out, in sealer, err error) {
	mine := id.greeting(id.keys[:min(len(id.keys), maxKeys)], nil)
	var theirs greeting
	if err = mine.write(s); err == nil {
		theirs, err = readGreeting(s)
	}
	if theirs.text == nil && closedByPeer(err) {
		err = errHungUp
	}
	if err != nil {
		return out, in, err
	}
	common, err := id.common(theirs, mine.text)
	if err != nil {
		return out, in, err
	}
	if strings.HasPrefix(string(theirs.random()), id.node) {
		return out, in, errSelf
	}
	out, in = sealers(common[0], mine, theirs)
	return out, in, nil
}

// answer exchanges greetings on a stream that the other side has opened.
func (id *identity) answer(s io.ReadWriter) (out, in sealer, err error) {
	theirs, err := readGreeting(s)
	if err != nil {
		return out, in, err
	}
	common, stranger := id.common(theirs, nil)
	mine := id.greeting(common, theirs.text)
	if err := cmp.Or(mine.write(s), stranger); err != nil {
		return out, in, err
	}
	in, out = sealers(common[0], theirs, mine)
	return out, in, nil
}

// common returns a key that the other side offers and this one has. If there is none, the
// error says why.
func (id *identity) common(theirs greeting, to []byte) (keys, error) {
	if theirs.label() != id.label {
		return nil, &strangerError{why: "it " + id.foreign(theirs.label()), otherLabel: true, node: theirs.node()}
	}
	for i := range id.keys {
		for mac := range slices.Chunk(theirs.macs, sealedLen) {
			if _, err := id.keys[i].Open(nil, nil, mac, slices.Concat(to, theirs.text)); err == nil {
				return id.keys[i : i+1], nil
			}
		}
	}
	switch {
	case theirs.secret() == id.secret:
		return nil, &strangerError{why: "it has another secret", node: theirs.node()}
	case id.secret == 1:
		return nil, &strangerError{why: "it has no secret, and this node has one", node: theirs.node()}
	}
	return nil, &strangerError{why: "it has a secret, and this node has none", node: theirs.node()}
}

// strangerError says why a node is not of this cluster.
type strangerError struct {
	why        string
	otherLabel bool
	node       string // the random name in its greeting, if any; nothing proves it
}

func (e *strangerError) Error() string { return e.why }

func isStranger(err error) bool { return errors.As(err, new(*strangerError)) }

var (
	// errOtherProtocol means that the other side sent no greeting.
	errOtherProtocol = &strangerError{why: "it does not speak this protocol" + whichPort}
	// errSelf means that a node has opened a stream to itself.
	errSelf = errors.New("it is this node")
)
