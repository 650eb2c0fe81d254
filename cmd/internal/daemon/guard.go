package daemon

import (
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/peercache/peercache/internal/config/settings"
	"github.com/peercache/peercache/internal/config/typed"
	"github.com/peercache/peercache/internal/wire"
)

const (
	tokenFlag     = "http-token-file"
	tokenVariable = "PEERCACHE_HTTP_TOKEN"
)

// readToken returns the token that clients must send, or "".
func (c config) readToken() (string, error) {
	lines, err := settings.ReadSecrets("-"+tokenFlag, c.tokenFile, c.token)
	if err != nil || len(lines) == 0 {
		return "", err
	}
	if err := wire.CheckSecret(lines[0]); err != nil {
		if c.tokenFile == "" {
			return "", fmt.Errorf("%s: the token %w", tokenVariable, err)
		}
		return "", fmt.Errorf("-%s: the token %w", tokenFlag, err)
	}
	return lines[0], nil
}

// checkOpen returns an error if other machines could use the node without a token.
func checkOpen(ln net.Listener, token string) error {
	host, _, _ := net.SplitHostPort(ln.Addr().String())
	if token != "" || net.ParseIP(host).IsLoopback() {
		return nil
	}
	return fmt.Errorf("other machines can reach it: give a token with -%s or %s, made with: openssl rand -base64 32", tokenFlag, tokenVariable)
}

// admit refuses requests without the token. A node without a token listens only on the
// loopback address. But a web page can reach that too, if its own domain name resolves to
// 127.0.0.1. So such a node refuses all host names but localhost.
func (a *api) admit(r *http.Request) error {
	if a.token == "" {
		if !isThisMachine(r.Host) {
			return &problem{
				status: http.StatusForbidden, Code: "forbidden",
				Message: fmt.Sprintf("the host is %.80q: want an IP address or localhost, or a node with a token", r.Host),
			}
		}
		return nil
	}
	scheme, shown, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	ok := strings.EqualFold(scheme, "Bearer")
	a1, a2 := sha256.Sum256([]byte(typed.Trim(shown))), sha256.Sum256([]byte(a.token))
	if !ok || subtle.ConstantTimeCompare(a1[:], a2[:]) != 1 {
		return &problem{status: http.StatusUnauthorized, Code: "unauthorized", Message: "want the node's token in the header Authorization: Bearer …"}
	}
	return nil
}

// mayView is the dashboard's Options.Allow. For the page itself, see isOpen.
func (a *api) mayView(r *http.Request) bool { return r.URL.Path == "/" || a.admit(r) == nil }

// isThisMachine reports whether a Host header has an IP address or localhost.
func isThisMachine(host string) bool {
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil || strings.EqualFold(host, "localhost")
}

// isOpen reports whether a request needs no token. An orchestrator that probes the node has none, and
// may use any host name. The web page has no data: it asks the user for the token, and sends that
// when it gets the data.
func isOpen(path []string) bool {
	return len(path) == 1 && (path[0] == "healthz" || path[0] == "readyz" || path[0] == "")
}
