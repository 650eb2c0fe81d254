package wire

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const authorityLabel = "peercache certificate authority"

// Certificates are valid at all times, because clocks may be wrong, or virtual in tests.
var (
	validFrom  = time.Unix(0, 0).UTC()
	validUntil = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
	atAnyTime  = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
)

// Credentials prove to others that a node knows a secret, and check the same of others. They
// may be used for any number of connections, and changed while these are open.
//
// Each secret gives a certificate authority, which is the same on every node. A node makes a
// key when it starts; that is its identity. It shows certificates for that key, signed by the
// authorities of all secrets that it knows. It accepts a peer if one of these authorities has
// signed for the peer's key.
type Credentials struct {
	key ed25519.PrivateKey
	now atomic.Pointer[trust]
	// signed is the last result of Sign. A node sends its record with each meeting, and the record seldom changes.
	signed atomic.Pointer[signed]

	mu    sync.Mutex // guards conns
	conns map[*Conn]struct{}
}

// trust is derived from the current secrets.
type trust struct {
	config *tls.Config
	roots  *x509.CertPool
}

// NewCredentials makes a node's credentials from its secret and the old secrets that it still
// accepts.
func NewCredentials(secret string, old []string) (*Credentials, error) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("wire: making a key: %w", err)
	}
	c := &Credentials{key: key, conns: make(map[*Conn]struct{})}
	return c, c.Change(secret, old)
}

// Change replaces the secrets. Peers that know none of the new ones are disconnected. The
// node's identity stays.
func (c *Credentials) Change(secret string, old []string) error {
	t := &trust{roots: x509.NewCertPool()}
	var chain [][]byte
	for i, secret := range append([]string{secret}, old...) {
		a, err := newAuthority(secret)
		switch {
		case err != nil && i == 0:
			return fmt.Errorf("wire: the secret %w", err)
		case err != nil:
			return fmt.Errorf("wire: old secret %d %w", i, err)
		}
		leaf, err := a.sign(leafTemplate(), c.key.Public())
		if err != nil {
			return err
		}
		t.roots.AddCert(a.cert)
		chain = append(chain, leaf)
	}
	t.config = &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{{Certificate: chain, PrivateKey: c.key}},
		ClientAuth:   tls.RequireAnyClientCert,
		// verify does it: only the authority matters, not names or times
		InsecureSkipVerify:          true,
		VerifyConnection:            func(s tls.ConnectionState) error { return t.verify(s.PeerCertificates) },
		GetConfigForClient:          skipAbandoned,
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}
	c.now.Store(t)
	c.mu.Lock()
	conns := slices.Collect(maps.Keys(c.conns))
	c.mu.Unlock()
	for _, conn := range conns {
		conn.recheck()
	}
	return nil
}

// Identity returns the public key in the node's certificates.
func (c *Credentials) Identity() ed25519.PublicKey { return c.key.Public().(ed25519.PublicKey) }

// Sign signs a message with the identity's key. The message must not look like one that TLS
// signs.
func (c *Credentials) Sign(message []byte) []byte {
	last := c.signed.Load()
	if last == nil || last.message != string(message) {
		last = &signed{string(message), string(ed25519.Sign(c.key, message))}
		c.signed.Store(last)
	}
	return []byte(last.signature)
}

type signed struct{ message, signature string }

// maxCertificates is how many certificates of a peer are checked, which takes 0.1 ms each.
const maxCertificates = 100

// verify accepts a peer if an authority of this node's secrets has signed for its key. Other
// authorities between the two do not count, so a removed secret stays removed.
func (t *trust) verify(certs []*x509.Certificate) error {
	if len(certs) == 0 {
		return fmt.Errorf("%w: the peer has no certificate", ErrSecret)
	}
	identity, ok := certs[0].PublicKey.(ed25519.PublicKey)
	if !ok {
		return fmt.Errorf("%w: the peer's certificate has another kind of key than Ed25519", ErrSecret)
	}
	why := errors.New("it is for an authority")
	for _, cert := range certs[:min(len(certs), maxCertificates)] {
		if cert.IsCA || !identity.Equal(cert.PublicKey) {
			continue
		}
		if _, why = cert.Verify(x509.VerifyOptions{Roots: t.roots, CurrentTime: atAnyTime}); why == nil {
			return nil
		}
	}
	return fmt.Errorf("%w: the peer's certificate comes from none of this node's secrets: %w", ErrSecret, why)
}

// authority is the certificate authority of a secret, the same on every node.
type authority struct {
	key  ed25519.PrivateKey
	cert *x509.Certificate
}

func newAuthority(secret string) (*authority, error) {
	seed, err := DeriveKey(secret, authorityLabel)
	if err != nil {
		return nil, err
	}
	key := ed25519.NewKeyFromSeed(seed)
	sum := sha256.Sum256(key.Public().(ed25519.PublicKey))
	a := &authority{key, &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: "peercache " + hex.EncodeToString(sum[:8])},
		SubjectKeyId:          sum[:20],
		NotBefore:             validFrom,
		NotAfter:              validUntil,
		KeyUsage:              x509.KeyUsageCertSign,
		IsCA:                  true,
		BasicConstraintsValid: true,
	}}
	der, err := a.sign(a.cert, key.Public()) // it signs itself
	if err != nil {
		return nil, err
	}
	if a.cert, err = x509.ParseCertificate(der); err != nil {
		return nil, fmt.Errorf("making a certificate: %w", err)
	}
	return a, nil
}

func (a *authority) sign(template *x509.Certificate, pub any) ([]byte, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, pub, a.key)
	if err != nil {
		return nil, fmt.Errorf("wire: making a certificate: %w", err)
	}
	return der, nil
}

func leafTemplate() *x509.Certificate {
	return &x509.Certificate{
		Subject:   pkix.Name{CommonName: "peercache node"},
		NotBefore: validFrom,
		NotAfter:  validUntil,
		KeyUsage:  x509.KeyUsageDigitalSignature,
	}
}
