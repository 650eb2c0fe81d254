package daemon

import (
	"crypto/tls"
	"fmt"
	"sync/atomic"

	"github.com/peercache/peercache/internal/typed"
)

// certificate is a key pair in files that may be renewed.
type certificate struct {
	certFile, keyFile string
	last              string // the files as they were last read, or why that failed; only load uses it
	current           atomic.Pointer[tls.Certificate]
}

// load reads the files. It returns false and nil if they are as before, also if they were wrong
// then. After an error the old certificate stays in use.
func (c *certificate) load() (changed bool, err error) {
	var texts [2]string
	for i, f := range [][2]string{{certFlag, c.certFile}, {keyFlag, c.keyFile}} {
		b, failed := readSmall(f[1])
		if texts[i] = typed.Decode(string(b)); failed != nil {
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
	return true, nil
}

func (c *certificate) config() *tls.Config {
	return &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.current.Load(), nil }}
}
