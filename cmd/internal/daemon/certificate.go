package daemon

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/peercache/peercache/internal/config/settings"
)

// certificate is a key pair in files that may be renewed.
type certificate struct {
	certFile, keyFile string
	last              string // the files as they were last read, or why that failed; only load uses it
	current           atomic.Pointer[tls.Certificate]

	// Only the goroutine that calls load uses these:
	chain   []*x509.Certificate // of current
	warned  string              // the last warning about its dates
	skipped int                 // blocks of the file that are damaged, until that is logged
}

// cleanPEM drops all that PEM cannot have, and lets each block begin on a new line. A decoder would not do,
// because a chain is often made of several files, each in its own encoding.
func cleanPEM(file []byte) []byte {
	text := slices.DeleteFunc(file, func(b byte) bool { return b == 0 || b > unicode.MaxASCII })
	return bytes.ReplaceAll(text, []byte("----------BEGIN "), []byte("-----\n-----BEGIN "))
}

const beginCertificate = "-----BEGIN CERTIFICATE-----"

// load reads the files. It returns false and nil if they are as before, also if they were wrong
// then. After an error the old certificate stays in use.
func (c *certificate) load() (changed bool, err error) {
	var texts [2]string
	for i, f := range [][2]string{{certFlag, c.certFile}, {keyFlag, c.keyFile}} {
		b, failed := settings.ReadSmall(f[1])
		texts[i] = string(cleanPEM(b))
		if failed != nil {
			err = fmt.Errorf("-%s: %w", f[0], failed)
		}
	}
	state := fmt.Sprint(texts, err)
	if state == c.last {
		return false, nil
	}
	if c.last = state; err != nil {
		return true, err
	}
	pair, err := tls.X509KeyPair([]byte(texts[0]), []byte(texts[1]))
	if err != nil {
		return true, fmt.Errorf("-%s %s and -%s %s: %w", certFlag, c.certFile, keyFlag, c.keyFile, err)
	}
	c.current.Store(&pair)
	c.chain, c.warned = nil, ""
	c.skipped = strings.Count(texts[0], beginCertificate) - len(pair.Certificate)
	for _, der := range pair.Certificate {
		if cert, err := x509.ParseCertificate(der); err == nil { // a client may understand what Go does not
			c.chain = append(c.chain, cert)
		}
	}
	return true, nil
}

// expiresSoon is how long before its end a certificate gets a warning. One with a short life is renewed
// later, so it gets the warning in the last tenth of that life.
const expiresSoon = 7 * 24 * time.Hour

// warnOfDates logs once that clients refuse the chain, or soon will. The node serves anyway, as redis-server
// does, because clients may not check the dates. It also logs once that the chain is incomplete.
func (c *certificate) warnOfDates(log *slog.Logger, now time.Time) {
	if c.skipped > 0 {
		log.Warn(Peercache.says("a damaged certificate is left out of the chain"), "file", c.certFile, "count", c.skipped)
		c.skipped = 0
	}
	for _, fault := range []struct {
		text string
		of   func(*x509.Certificate) bool
	}{
		{"has expired", func(c *x509.Certificate) bool { return now.After(c.NotAfter) }},
		{"is not valid yet", func(c *x509.Certificate) bool { return now.Before(c.NotBefore) }},
		{"expires soon", func(c *x509.Certificate) bool {
			return c.NotAfter.Sub(now) < min(expiresSoon, c.NotAfter.Sub(c.NotBefore)/10)
		}},
	} {
		if i := slices.IndexFunc(c.chain, fault.of); i >= 0 {
			if cert := c.chain[i]; c.warned != fault.text {
				log.Warn(Peercache.says("a certificate "+fault.text), "file", c.certFile, "subject", cert.Subject.String(), "not_before", cert.NotBefore, "not_after", cert.NotAfter)
			}
			c.warned = fault.text
			return
		}
	}
}

func (c *certificate) config() *tls.Config {
	return &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.current.Load(), nil }}
}
