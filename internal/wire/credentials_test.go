package wire

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/tests/tools/testsecret"
)

// The authority must be the same on every node, byte for byte.
func TestAuthorityIsDeterministic(t *testing.T) {
	a, err := newAuthority(secretA)
	if err != nil {
		t.Fatal(err)
	}
	b, err := newAuthority(secretA)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(a.cert.Raw, b.cert.Raw) {
		t.Error("two authorities of one secret")
	}
	if got := a.cert.NotBefore.Year()*10000 + a.cert.NotAfter.Year(); got != 1970*10000+9999 {
		t.Errorf("valid from %v to %v", a.cert.NotBefore, a.cert.NotAfter)
	}
}

func TestEachMessageGetsItsOwnSignature(t *testing.T) {
	c := secured(t, secretA)
	for _, message := range []string{"a", "a", "b", "a"} {
		signature := c.Sign([]byte(message))
		if !ed25519.Verify(c.Identity(), []byte(message), signature) {
			t.Errorf("%s has a wrong signature", message)
		}
		clear(signature)
	}
}

var secretA, secretB, secretC = testsecret.New(), testsecret.New(), testsecret.New()

func TestRotation(t *testing.T) {
	nodes := map[string]*Credentials{
		"A":     secured(t, secretA),
		"B+A":   secured(t, secretB, secretA),
		"B":     secured(t, secretB),
		"C+B+A": secured(t, secretC, secretB, secretA),
		"C":     secured(t, secretC, secretC),
	}
	for _, test := range []struct {
		a, b string
		talk bool
	}{
		{"A", "A", true},
		{"A", "B+A", true},
		{"B+A", "B", true},
		{"B+A", "B+A", true},
		{"B", "C+B+A", true},
		{"A", "C+B+A", true},
		{"C", "C+B+A", true},
		{"B+A", "C+B+A", true},
		{"A", "B", false},
		{"A", "C", false},
		{"B+A", "C", false},
	} {
		for _, way := range [][2]string{{test.a, test.b}, {test.b, test.a}} {
			t.Run(way[0]+" dials "+way[1], func(t *testing.T) {
				logs := newLogged()
				s := serve(t, nil, Config{Credentials: nodes[way[1]], Logger: logs.logger()}, echo)
				c, err := Dial(context.Background(), s.Addr().String(), Config{Credentials: nodes[way[0]]}, nil)
				if !test.talk {
					wantErr(t, err, ErrSecret)
					logs.wait(t, "secrets differ")
					return
				}
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				if _, _, err := c.Call(context.Background(), 1, nil, patience); err != nil {
					t.Fatal(err)
				}
			})
		}
	}
}

// Secrets are changed on one node after another, and connections are made in between. All
// nodes can talk the whole time. The identity stays.
func TestSecretsAreChangedAtRunTime(t *testing.T) {
	a, b := secured(t, secretA), secured(t, secretA)
	identity := a.Identity()
	s := serve(t, nil, Config{Credentials: b}, echo)
	talk := func(want ...error) {
		t.Helper()
		c, err := Dial(context.Background(), s.Addr().String(), Config{Credentials: a}, nil)
		if len(want) > 0 {
			wantErr(t, err, want...)
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
	}
	for _, secrets := range [][]string{{secretB, secretA}, {secretB}} {
		for _, c := range []*Credentials{a, b} {
			if err := c.Change(secrets[0], secrets[1:]); err != nil {
				t.Fatal(err)
			}
			talk()
		}
	}
	if err := a.Change("aaaaaaaaaaaaaaaa", nil); err == nil {
		t.Error("a secret that can be guessed is taken")
	}
	talk()
	if err := a.Change(secretA, nil); err != nil {
		t.Fatal(err)
	}
	talk(ErrSecret)
	if !identity.Equal(a.Identity()) {
		t.Error("it has another identity")
	}
}

func TestTLSAgainstPlain(t *testing.T) {
	cred := secured(t, secretA)
	for _, test := range []struct {
		name            string
		client, server  *Credentials
		atHere, atThere string
	}{
		{"plain dials TLS", nil, cred, "the peer speaks TLS", "the peer speaks without TLS"},
		{"TLS dials plain", cred, nil, "the peer speaks without TLS", "the peer speaks TLS"},
	} {
		t.Run(test.name, func(t *testing.T) {
			there, here := newLogged(), newLogged()
			s := serve(t, nil, Config{Credentials: test.server, Logger: there.logger()}, echo)
			start := time.Now()
			_, err := Dial(context.Background(), s.Addr().String(), Config{Credentials: test.client, Logger: here.logger()}, nil)
			wantErr(t, err, ErrSecret)
			if took := time.Since(start); took >= HandshakeTimeout {
				t.Errorf("it took %v", took)
			}
			here.wait(t, test.atHere)
			there.wait(t, test.atThere)
		})
	}
}

// A clock that is wrong by centuries does not matter. Virtual time can be that far off.
func TestCertificatesKnowNoTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(200 * 365 * 24 * time.Hour) // virtual
		cfg := Config{Credentials: secured(t, secretA)}
		s := serve(t, newPipes(), cfg, echo)
		c := dial(t, s, cfg, nil)
		if _, _, err := c.Call(context.Background(), 1, nil, time.Second); err != nil {
			t.Fatal(err)
		}
		s.Close()
	})
}

// A peer is refused if it has no certificate, made its own, or uses an older TLS.
func TestForeignTLS(t *testing.T) {
	cred := secured(t, secretA)
	for name, cfg := range map[string]*tls.Config{
		"no certificate": {InsecureSkipVerify: true},
		"TLS 1.2": {
			InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, Certificates: cred.now.Load().config.Certificates,
		},
		"own authority": {InsecureSkipVerify: true, Certificates: secured(t, secretB).now.Load().config.Certificates},
	} {
		t.Run(name, func(t *testing.T) {
			logs := newLogged()
			s := serve(t, nil, Config{Credentials: cred, Logger: logs.logger()}, func(*Conn, Request) {
				t.Error("it was served")
			})
			nc, err := tls.Dial("tcp", s.Addr().String(), cfg)
			if err == nil { // with TLS 1.3 the first read returns the refusal
				b := appendFrame((&opening{maxFrame: DefaultMaxFrame}).append(nil), 0, typeOneWay, 1, nil)
				_, _ = nc.Write(b)
				_ = nc.SetReadDeadline(time.Now().Add(patience))
				_, err = nc.Read(make([]byte, 1))
				defer nc.Close()
			}
			var timeout net.Error
			if err == nil || errors.As(err, &timeout) && timeout.Timeout() {
				t.Errorf("error %v", err)
			}
			logs.wait(t, "level=WARN")
		})
	}
}

func TestOtherVersion(t *testing.T) {
	cred := secured(t, secretA)
	for name, cred := range map[string]*Credentials{"plain": nil, "tls": cred} {
		t.Run(name, func(t *testing.T) {
			there, here := newLogged(), newLogged()
			s := serve(t, nil, Config{Credentials: cred, Protocol: Version{2, 5}, Logger: there.logger()}, echo)
			_, err := Dial(context.Background(), s.Addr().String(), Config{Credentials: cred, Protocol: Version{1, 9}, Logger: here.logger()}, nil)
			wantErr(t, err, ErrVersion)
			here.wait(t, "this side's is 1.9, the peer's is 2.5")
			there.wait(t, "this side's is 2.5, the peer's is 1.9")
		})
	}
}

// A peer that is refused for its hello gets told, and both sides log why.
func TestNotAccepted(t *testing.T) {
	cred := secured(t, secretA)
	only := func(want string) func([]byte, ed25519.PublicKey) error {
		return func(hello []byte, _ ed25519.PublicKey) error {
			if string(hello) != want {
				return fmt.Errorf("it is %s, not %s", hello, want)
			}
			return nil
		}
	}
	for name, cred := range map[string]*Credentials{"plain": nil, "tls": cred} {
		t.Run(name, func(t *testing.T) {
			there, here := newLogged(), newLogged()
			s := serve(t, nil, Config{Credentials: cred, Hello: []byte("red"), Accept: only("red"), Logger: there.logger()}, echo)
			_, err := Dial(context.Background(), s.Addr().String(), Config{Credentials: cred, Hello: []byte("blue"), Accept: only("blue"), Logger: here.logger()}, nil)
			wantErr(t, err, ErrForeign)
			here.wait(t, "it is red, not blue")
			there.wait(t, "it is blue, not red")
			_, err = Dial(context.Background(), s.Addr().String(), Config{Credentials: cred, Hello: []byte("blue")}, nil)
			wantErr(t, err, ErrForeign) // although this side would accept the other
		})
	}
}

// A stranger sends a hundred certificates of authorities, with keys that take 10 ms for each
// check. None is checked.
func TestChainsOfStrangersCostNothing(t *testing.T) {
	c := secured(t, secretA)
	modulus, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 8192))
	if err != nil {
		t.Fatal(err)
	}
	slow := &rsa.PublicKey{N: modulus.SetBit(modulus, 8191, 1).SetBit(modulus, 0, 1), E: 1<<31 - 1}
	_, signer, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	certificate := func(template, parent *x509.Certificate, pub, key any) *x509.Certificate {
		t.Helper()
		der, err := x509.CreateCertificate(rand.Reader, template, parent, pub, key)
		if err != nil {
			t.Fatal(err)
		}
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			t.Fatal(err)
		}
		return cert
	}
	authority := x509.Certificate{Subject: pkix.Name{CommonName: "x"}, NotBefore: validFrom, NotAfter: validUntil, IsCA: true, BasicConstraintsValid: true}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	chain := []*x509.Certificate{unsigned(t, certificate(leafTemplate(), &authority, signer.Public(), key))}
	for i := range 101 {
		authority.SerialNumber = big.NewInt(int64(i + 1))
		chain = append(chain, certificate(&authority, &authority, slow, signer))
	}
	err = c.now.Load().verify(chain)
	if !errors.Is(err, ErrSecret) || strings.Contains(err.Error(), "signature check") {
		t.Errorf("error %v", err)
	}
}

// unsigned returns cert with an invalid signature of 8192 bits.
func unsigned(t *testing.T, cert *x509.Certificate) *x509.Certificate {
	t.Helper()
	var parts struct {
		Text, Algorithm asn1.RawValue
		Signature       asn1.BitString
	}
	if _, err := asn1.Unmarshal(cert.Raw, &parts); err != nil {
		t.Fatal(err)
	}
	parts.Signature = asn1.BitString{Bytes: append([]byte{0}, make([]byte, 1023)...), BitLength: 8192}
	parts.Signature.Bytes[1] = 1
	der, err := asn1.Marshal(parts)
	if err != nil {
		t.Fatal(err)
	}
	if cert, err = x509.ParseCertificate(der); err != nil {
		t.Fatal(err)
	}
	return cert
}

// A node's identity is an Ed25519 key. With other kinds of keys, all nodes would have the
// same identity.
func TestOtherKeysAreNoIdentity(t *testing.T) {
	c := secured(t, secretA)
	a, err := newAuthority(secretA)
	if err != nil {
		t.Fatal(err)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for _, pub := range []any{c.Identity(), key.Public()} {
		der, err := a.sign(leafTemplate(), pub)
		if err != nil {
			t.Fatal(err)
		}
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			t.Fatal(err)
		}
		err = c.now.Load().verify([]*x509.Certificate{cert})
		if _, good := pub.(ed25519.PublicKey); (err == nil) != good {
			t.Errorf("%T: error %v", pub, err)
		}
	}
}
