//go:build long

package daemon

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// selfSigned returns a certificate and its key, as PEM.
func selfSigned(t *testing.T) (cert, key string) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0)}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	asPEM := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	return asPEM("CERTIFICATE", certDER), asPEM("PRIVATE KEY", keyDER)
}

func inUTF16(ascii string) string {
	return "\xff\xfe" + strings.Join(strings.Split(ascii, ""), "\x00") + "\x00"
}

func TestChainOfSeveralFiles(t *testing.T) {
	leaf, key := selfSigned(t)
	issuer, _ := selfSigned(t)
	for name, c := range map[string]struct {
		text         string
		length, logs int
	}{
		"plain":             {leaf + issuer + key, 2, 0},
		"byte order marks":  {"\uFEFF" + leaf + "\uFEFF" + issuer + "\uFEFF" + key, 2, 0},
		"UTF-16":            {inUTF16(leaf) + inUTF16(issuer) + inUTF16(key), 2, 0},
		"a part in UTF-16":  {leaf + inUTF16(issuer) + key, 2, 0},
		"without line ends": {strings.TrimSpace(leaf) + "\uFEFF" + strings.TrimSpace(issuer) + key, 2, 0},
		"damaged":           {leaf + strings.Replace(issuer, "\n", "\n?", 1) + key, 1, 1},
	} {
		file := writeFile(t, c.text)
		cert := certificate{certFile: file, keyFile: file}
		if _, err := cert.load(); err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		var log bytes.Buffer
		for range 2 {
			cert.warnOfDates(slog.New(slog.NewTextHandler(&log, nil)), time.Now())
		}
		if got := len(cert.current.Load().Certificate); got != c.length || strings.Count(log.String(), "left out") != c.logs {
			t.Errorf("%s: %d certificates, want %d; log: %s", name, got, c.length, &log)
		}
	}
}

func TestImportReadsCertificatesAsTheNodeDoes(t *testing.T) {
	leaf, key := selfSigned(t)
	other, _ := selfSigned(t)
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM([]byte(leaf + other))
	for name, encode := range map[string]func(string) string{
		"byte order marks":  func(text string) string { return "\uFEFF" + text },
		"UTF-16":            inUTF16,
		"without line ends": strings.TrimSpace,
	} {
		chain := writeFile(t, encode(leaf)+encode(other))
		c := copyConfig{certFile: chain, keyFile: writeFile(t, encode(key)), caFile: chain}
		c.redis.TLS = new(tls.Config)
		if err := c.completeTLS(); err != nil {
			t.Errorf("%s: %v", name, err)
		} else if length := len(c.redis.TLS.Certificates[0].Certificate); length != 2 || !c.redis.TLS.RootCAs.Equal(authorities) {
			t.Errorf("%s: the chain has %d of 2 certificates, or an authority is dropped", name, length)
		}
	}
}
