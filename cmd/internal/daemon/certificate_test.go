package daemon

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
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

func TestChainOfSeveralFiles(t *testing.T) {
	leaf, key := selfSigned(t)
	issuer, _ := selfSigned(t)
	utf16 := func(ascii string) string { return "\xff\xfe" + strings.Join(strings.Split(ascii, ""), "\x00") + "\x00" }
	for name, c := range map[string]struct {
		text         string
		length, logs int
	}{
		"plain":             {leaf + issuer + key, 2, 0},
		"byte order marks":  {"\uFEFF" + leaf + "\uFEFF" + issuer + "\uFEFF" + key, 2, 0},
		"UTF-16":            {utf16(leaf) + utf16(issuer) + utf16(key), 2, 0},
		"a part in UTF-16":  {leaf + utf16(issuer) + key, 2, 0},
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
