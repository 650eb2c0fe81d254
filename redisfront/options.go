package redisfront

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/quietlog"
)

// Options configure a Server. The zero value serves loopback and Unix sockets without a password.
type Options struct {
	// Password is what clients send with AUTH or HELLO, for the user "default". If it is set, all
	// connections need it. Without it, Serve accepts only loopback addresses and Unix sockets.
	Password string
	// OtherPasswords work too, for example while clients change to a new Password. They need a Password.
	OtherPasswords []string
	// TLS, if not nil, encrypts all connections but those of Unix sockets and of Dial.
	TLS *tls.Config
	// Patterns route keys to named caches. They must be the same on all nodes. While two servers route a key to
	// different caches, commands on that key fail. A key that moves to another cache loses its value.
	Patterns []Pattern
	// Logger gets the server's log, which has no key and no value. Default: nothing is logged.
	Logger *slog.Logger

	// MaxConnections is how many clients may be connected. Default 16,384.
	MaxConnections int
	// MaxCommand limits the bytes of one command, of one MULTI block and of one reply. A connection
	// also queues this many bytes that its client has not read. Default 64 MiB, at least 64 KiB.
	//
	// Each argument in a block costs 128 extra bytes, and each item in a reply 64. An MSET that exceeds
	// the limit drops the old values of only its first 1,024 keys.
	MaxCommand int
	// MaxBuffers limits the bytes of commands and replies that all connections hold together. One
	// connection gets at most half of it, and a connection's first 32 KiB do not count. The default is 8 times
	// MaxCommand, and the minimum is 4 times MaxCommand.
	MaxBuffers int64
	// ClientTimeout is how long a client may take to authenticate, to send the rest of a command, or
	// to read more of its replies. An idle client may stay for ever. Default 30 s, at least 1 ms.
	ClientTimeout time.Duration
}

// maxPassword limits a password's length, so that AUTH fits into the size allowed for unauthenticated commands.
const maxPassword = 8 << 10

// Validate returns the error that New would return for these options. It needs no node.
func (o Options) Validate() error {
	switch o = o.withDefaults(); {
	case o.MaxConnections < 0:
		return fmt.Errorf("redisfront: MaxConnections is %d: it must not be negative", o.MaxConnections)
	case o.MaxCommand < 64<<10:
		return fmt.Errorf("redisfront: MaxCommand is %d bytes: it must be at least 65536", o.MaxCommand)
	case o.MaxBuffers/4 < int64(o.MaxCommand):
		return fmt.Errorf("redisfront: MaxBuffers is %d bytes: it must be at least 4 times MaxCommand, which is %d", o.MaxBuffers, o.MaxCommand)
	case o.ClientTimeout < time.Millisecond:
		return fmt.Errorf("redisfront: ClientTimeout is %v: it must be at least 1ms", o.ClientTimeout)
	case len(o.Password) > maxPassword:
		return fmt.Errorf("redisfront: Password has %d bytes: the limit is %d", len(o.Password), maxPassword)
	case len(o.OtherPasswords) > 0 && o.Password == "", slices.ContainsFunc(o.OtherPasswords, func(p string) bool { return p == "" || len(p) > maxPassword }):
		return fmt.Errorf("redisfront: OtherPasswords need a Password, and 1 to %d bytes each", maxPassword)
	case o.TLS != nil && len(o.TLS.Certificates) == 0 && o.TLS.GetCertificate == nil && o.TLS.GetConfigForClient == nil:
		return errors.New("redisfront: TLS has no certificate")
	}
	return checkPatterns(o.Patterns)
}

func (o Options) withDefaults() Options {
	o.MaxConnections = cmp.Or(o.MaxConnections, 16384)
	o.MaxCommand = cmp.Or(o.MaxCommand, 64<<20)
	o.MaxBuffers = cmp.Or(o.MaxBuffers, 8*int64(o.MaxCommand))
	o.ClientTimeout = cmp.Or(o.ClientTimeout, 30*time.Second)
	o.Logger = quietlog.FollowDefault(cmp.Or(o.Logger, slog.New(slog.DiscardHandler)))
	return o
}
