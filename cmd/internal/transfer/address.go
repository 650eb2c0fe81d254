package transfer

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/peercache/peercache/internal/config/typed"
)

// Address says how to reach a Redis.
type Address struct {
	Network, Addr  string
	User, Password string
	Database       int         // the database number in the URL, or -1 if it has none
	TLS            *tls.Config // nil for none
}

// No error quotes the URL, which may have a password.
var (
	errAddress = errors.New("the address is not understood: want redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE], rediss://… for TLS, or unix:PATH")
	errQuery   = errors.New("the address has an unknown option after its ?: want only db, database, password and auth")
)

var (
	scheme         = regexp.MustCompile(`^(?i:(unix|redis\+unix):(?://)?|([a-z+]+)://)`)
	host           = regexp.MustCompile(`^(?:([\w.-]+)|\[([\w:.%]+)\])(?::(\d{1,5}))?$`)
	passwordOption = regexp.MustCompile(`[?&](password|auth)=`)
)

// ParseAddress reads a URL as clients take it, or host:port. A password need not be escaped.
func ParseAddress(text string) (Address, error) {
	a := Address{Network: "tcp", Database: -1}
	text = typed.Trim(text)
	if m := scheme.FindStringSubmatch(text); m != nil {
		switch text = text[len(m[0]):]; strings.ToLower(m[2]) {
		case "":
			a.Network = "unix"
		case "rediss", "valkeys", "tls":
			a.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
		case "redis", "valkey", "tcp":
		default:
			return a, errAddress
		}
	}
	if at := strings.LastIndexByte(text, '@'); at >= 0 && !passwordOption.MatchString(text[:at]) && text[0] != '/' {
		user, password, both := strings.Cut(text[:at], ":")
		if !both { // without a colon it is the password, as in redis-cli
			user, password = "", user
		}
		a.User, a.Password, text = unescape(user), unescape(password), text[at+1:]
	}
	text, query, _ := strings.Cut(text, "?")
	database := ""
	if strings.HasPrefix(text, "/") {
		a.Network = "unix"
	}
	if a.Addr = text; a.Network == "tcp" {
		text, database, _ = strings.Cut(text, "/")
		m := host.FindStringSubmatch(text)
		if m == nil {
			return a, errAddress
		}
		a.Addr = net.JoinHostPort(m[1]+m[2], cmp.Or(m[3], "6379"))
	}
	return a, a.setOptions(query, database)
}

func (a *Address) setOptions(query, database string) (err error) {
	for option := range strings.FieldsFuncSeq(query, func(r rune) bool { return r == '&' }) {
		switch name, value, _ := strings.Cut(option, "="); name {
		case "db", "database":
			database = value
		case "password", "auth":
			a.Password = unescape(value)
		default:
			return errQuery
		}
	}
	if database != "" {
		if a.Database, err = strconv.Atoi(database); err != nil || a.Database < 0 {
			return errAddress
		}
	}
	if a.Addr == "" {
		return errAddress
	}
	return nil
}

// unescape decodes the percent escapes of a URL. It returns text unchanged if one of them is invalid.
func unescape(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}

// Dialer returns a function that connects, and then waits for each reply for timeout at most.
func (a Address) Dialer(timeout time.Duration) func(context.Context) (redis.Conn, error) {
	return func(ctx context.Context) (redis.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		c, err := redis.DialContext(ctx, a.Network, a.Addr, redis.DialUsername(a.User), redis.DialPassword(a.Password),
			redis.DialUseTLS(a.TLS != nil), redis.DialTLSConfig(a.TLS), redis.DialTLSHandshakeTimeout(timeout), redis.DialReadTimeout(timeout))
		if unknown := new(net.DNSError); errors.As(err, &unknown) { // hide the host name, where a mistyped URL may have its password
			err = errors.New("its host name cannot be looked up: " + unknown.Err)
		}
		if errors.As(err, new(x509.HostnameError)) {
			err = fmt.Errorf("%w: give the certificate's name in -tls-server-name", err)
		}
		return c, err
	}
}
